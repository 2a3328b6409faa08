"""Samples of a simulated world, taken by the recorder that follows live datacenters."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.present_gateway import PresentGateway
from cluster.simulated.runs.present_parties import PresentParties
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.state_history.recorder import (
    SECTIONS,
    Recorder,
    StateSample,
    gateway_sections,
)
from cluster.telemetry.state_history.sections.faults import Faults
from cluster.telemetry.state_history.sections.section import MakeSection, Patch
from fusion.spec import Datacenter


class WorldRecorder:
    """Its requests bypass the simulated network, so that recording does not change the run.

    Accounts need none of the ``vrm_sections``.
    """

    def __init__(
        self, datacenter: Datacenter, vrm_sections: Sequence[MakeSection] = SECTIONS
    ) -> None:
        self._vrm = PresentVrm()
        self._gateway = PresentGateway()
        self._parties = PresentParties()
        self._faults = Faults()
        sections = [*vrm_sections, *gateway_sections(self._gateway, datacenter)]
        self._recorder = Recorder(
            self._vrm, datacenter, sections, self._parties, self._parties.guest_record
        )
        self.accounts = self._recorder.accounts

    def sample(self, world: SimulatedWorld) -> StateSample:
        self._gateway.world = world
        self._vrm.follow(world)
        self._parties.follow(world)
        active = [span.dated for span in world.faults if span.ended_s is None]
        sample = at_once(self._recorder.take_sample(world.loop.now_s, active))
        self._faults.read({str(n): span for n, span in enumerate(world.faults)}, sample.patch)
        at_once(self._recorder.add_accounts(sample))
        return sample

    def catch_up(self) -> Patch:
        """Return the changes of accounts that the last samples have put off."""
        patch = Patch()
        at_once(self.accounts.catch_up(patch))
        return patch
