"""Hosts without power look silent before the VRM has detected it."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from types import SimpleNamespace

import numpy as np

from cluster.telemetry.state_history.frames import Frame
from cluster.telemetry.state_history.recorder import Recorder, StateSample
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.states import VmDisplayState
from cluster.tools.console.live import LiveState
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError
from tests.support.stand_ins import stands_in_for


@stands_in_for(Recorder)
class Calm:
    """Sees a host with one VM and a host with two, which always report."""

    sampler = SimpleNamespace(forget_before=lambda _: None)

    async def add_accounts(self, sample: StateSample) -> None:
        """Add none."""

    def with_open_outages(self, frame: Frame) -> Frame:
        return frame

    async def take_sample(self, now_s: float, faults: Sequence[Fault] = ()) -> StateSample:
        hosts = Frame.empty(2)
        vms = np.array([0, 1, 1], np.uint16), np.full(3, VmDisplayState.RUNS, np.uint8)
        seen = Frame(now_s, hosts.host_state, hosts.host_load, *vms, *np.zeros((2, 3), np.uint8))
        return StateSample(seen, Patch())


def test_the_vms_of_hosts_without_power_are_silent() -> None:
    answers = iter([[], ["b"], None, ["a", "b"], []])

    async def without_power() -> list[str]:
        if (answer := next(answers)) is None:
            raise FusionError("the launcher is not responding")
        return answer

    async def silent_vms() -> list[float]:
        about = {"hosts": ["a", "b"]}
        picture = LiveState(about, Calm(), lambda: 0.0, without_power=without_power)
        for _ in range(5):
            await picture.take_sample()
        return [counts[1 + VmDisplayState.SILENT] for counts in picture.history.counts]

    assert asyncio.run(silent_vms()) == [0, 2, 0, 3, 0]
