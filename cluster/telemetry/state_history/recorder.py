"""Recorder: takes the samples of a state history from the VRM, once for all readers.

The same code follows a running datacenter and a simulated one: it asks through a channel, and a
simulation answers in the same step (``cluster.simulated.runs``).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

import grpc
import numpy as np

from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.rpc.waits import WaitReader
from cluster.runtime.log import Logger
from cluster.telemetry.state_history.accounts.fact_sources import FactSources, ReadGuests
from cluster.telemetry.state_history.accounts.site_moves import SiteMoves
from cluster.telemetry.state_history.accounts.tables import AccountTables
from cluster.telemetry.state_history.frames import NO_HOST, Frame
from cluster.telemetry.state_history.sampler import FrameSampler
from cluster.telemetry.state_history.sections.alarms import Alarms
from cluster.telemetry.state_history.sections.balance import Balance
from cluster.telemetry.state_history.sections.clients import Clients
from cluster.telemetry.state_history.sections.events import Events
from cluster.telemetry.state_history.sections.failovers import Failovers
from cluster.telemetry.state_history.sections.fault_tolerance import FtPairs
from cluster.telemetry.state_history.sections.inventory import HostSpecs, Rules, VmSpecs
from cluster.telemetry.state_history.sections.moves import Moves
from cluster.telemetry.state_history.sections.networks import Networks
from cluster.telemetry.state_history.sections.parties import Parties, PartySource
from cluster.telemetry.state_history.sections.section import MakeSection, Patch
from cluster.telemetry.state_history.sections.services import EarlierServiceStates, Services
from cluster.telemetry.state_history.sections.snapshots import Snapshots
from cluster.telemetry.state_history.sections.storage import Storage
from cluster.telemetry.state_history.sections.tasks import Tasks
from cluster.telemetry.state_history.states import NOT_ON_HOST, HostDisplayState
from fusion.availability.assumed_values import has_objective
from fusion.base.host_names import HostNames
from fusion.chaos.faults.schedule import Fault
from fusion.settings.platforms import PLATFORMS
from fusion.spec import Datacenter

log = Logger(__name__)

#: Seconds until an answer of the VRM comes too late for a sample.
PATIENCE_S = 5.0

#: Tables, in the order in which they are read.
SECTIONS: Sequence[MakeSection] = (
    Events,
    Alarms,
    Tasks,
    Failovers,
    FtPairs,
    Moves,
    Balance,
    Networks,
    Storage,
    Snapshots,
    VmSpecs,
    HostSpecs,
    Rules,
)


def all_sections(gateway: grpc.aio.Channel, datacenter: Datacenter) -> list[MakeSection]:
    return [*SECTIONS, *gateway_sections(gateway, datacenter)]


def gateway_sections(gateway: grpc.aio.Channel, datacenter: Datacenter) -> list[MakeSection]:
    """Return the sections of the gateway that ``datacenter`` needs."""
    sections: list[MakeSection] = []
    if datacenter.clients:
        sections.append(lambda _: Clients(gateway))
    if datacenter.services:
        sections.append(lambda _: Services(gateway, datacenter.services))
    return sections


@dataclass(slots=True)
class StateSample:
    """A frame, and the changes of tables since the previous sample."""

    frame: Frame
    patch: Patch
    #: Facts of ``about`` that are new, after a host was added.
    hosts: dict[str, Any] | None = None


class Recorder:
    """Samples a datacenter. Without an answer, it repeats the last frame, marked as a gap."""

    def __init__(
        self,
        channel: grpc.aio.Channel,
        datacenter: Datacenter,
        sections: Sequence[MakeSection] = SECTIONS,
        parties: PartySource | None = None,
        guests: ReadGuests | None = None,
    ) -> None:
        def vrm_of(site: str) -> grpc.aio.Channel | None:
            return parties.site(site) if parties and site != datacenter.name else channel

        self._vrm = VrmStub(channel)
        made = [make(channel) for make in sections]
        # The gateway answers also while the VRM is away, when its clients matter most.
        self._of_gateway = [each for each in made if isinstance(each, Clients | Services)]
        self._sections = [each for each in made if each not in self._of_gateway]
        self._parties = Parties(channel, datacenter, parties) if parties else None
        self._waits = WaitReader(channel)
        services = next((each for each in made if isinstance(each, Services)), None)
        if services is not None:
            self._sections.append(EarlierServiceStates(channel, services))
        sources = FactSources(datacenter, services, guests, SiteMoves(datacenter, vrm_of))
        self.accounts = AccountTables(datacenter, sources)
        self._places = _places(datacenter)
        self._first_hosts = len(self._places)
        self._present = list(self._places)  # in the last answer with names
        self.sampler = FrameSampler(self._present, datacenter.heartbeat_interval_s)
        self._last = Frame.empty(len(self._places))
        self._hostless_rows = np.empty(0, np.int64)  # of new VMs
        #: Rows of the VMs with an open account, and their states according to the VRM.
        self._down_rows, self._down_states = np.empty(0, np.int64), np.empty(0, np.uint8)
        self._generation = 0
        self._began_s = -np.inf
        #: Time in which all hosts report to a VRM that has started again.
        self._reports_s = 3 * datacenter.heartbeat_interval_s

    async def take_sample(self, now_s: float, faults: Sequence[Fault] = ()) -> StateSample:
        """Take a sample. ``now_s`` is the time of its frame if the VRM does not answer.

        Traced packets meet the active ``faults``.
        """
        for traces in (each for each in self._sections if isinstance(each, Networks)):
            traces.faults = faults
        patch, places = Patch(), self._places
        try:
            request = vrm_pb2.GetStatesRequest(names=self.sampler.names, with_restarting=True)
            states = await self._vrm.GetStates(request, timeout=PATIENCE_S)
            if states.host and states.host != self._present:
                await self._read_hosts(list(states.host))
            frame, renamed = self.sampler.take(states)
            if renamed:
                vms = self.sampler.vms
                patch.tables["vms"] = {str(row): list(vms[row]) for row in renamed}
            self._learn_clusters(frame, renamed)
            if self._began_anew(states, frame):
                frame = replace(self._last, time_s=states.now_s, gap=True)
            elif changes := host_changes(frame, self._last):
                # This stored key has the changes of the hosts' display states.
                patch.logs["host_looks"] = changes
            await self._waits.follow(states, PATIENCE_S)
            await self._read_sections(states, patch)
        except grpc.aio.AioRpcError:
            await self._waits.follow(None, PATIENCE_S)
            frame = replace(self._last, time_s=max(now_s, self._last.time_s), gap=True)
        for section in self._of_gateway:
            await section.read(vrm_pb2.States(now_s=frame.time_s), patch)
        self._last = frame
        if self._parties:
            await self._parties.read(frame.time_s, patch)
        if self._places == places:
            return StateSample(frame, patch)
        added = len(self._places) - self._first_hosts
        return StateSample(frame, patch, {**_host_facts(self._places), "added_hosts": added})

    async def add_accounts(self, sample: StateSample) -> None:
        """Add waits and accounts to the last sample, once it has the table ``faults``."""
        states = sample.frame.vm_state
        if (states[self._down_rows] != self._down_states).any():  # no table may show that
            self.accounts.note_change(sample.frame.time_s)
        await self.accounts.follow(sample.frame.time_s, self._waits.waits, sample.patch)
        # Clients and hosts see some outages that the VRM doesn't, or sooner.
        down = self.accounts.down_vms()
        vms = self.sampler.vms[: len(states)] if down else []
        self._down_rows = np.flatnonzero([name in down for name, _ in vms])
        self._down_states = states[self._down_rows]

    def with_open_outages(self, frame: Frame) -> Frame:
        """Return the last ``frame`` for live pages. Records get their outages when they're read."""
        return frame.with_down(self._down_rows)

    def _learn_clusters(self, frame: Frame, renamed: Sequence[int]) -> None:
        """Give the accounts the cluster of each new or moved VM, as soon as that has a host."""
        known = min(len(frame.vm_host), len(self._last.vm_host))
        moved = np.flatnonzero(frame.vm_host[:known] != self._last.vm_host[:known])
        rows = np.union1d(self._hostless_rows, [*renamed, *moved]).astype(np.int64)
        has_host = frame.vm_host[rows] != NO_HOST
        self._hostless_rows = rows[~has_host]
        if has_host.any():
            clusters = [cluster for _, cluster in self._places.values()]
            for row in rows[has_host]:
                self.accounts.set_cluster(self.sampler.vms[row][0], clusters[frame.vm_host[row]])

    async def _read_hosts(self, present: list[str]) -> None:
        """Read the racks and clusters of hosts that were added, and give them rows."""
        new = sorted(set(present) - set(self._present), key=present.index)
        if new:
            query = vrm_pb2.ListHostsQuery(names=new)
            specs = (it.spec for it in (await self._vrm.ListHosts(query, timeout=PATIENCE_S)).hosts)
            self._places = self._places | {it.name: (it.rack, it.cluster) for it in specs}
            self._last = self._last.with_hosts(len(self._places))
        self._present = present

    async def _read_sections(self, states: vrm_pb2.States, patch: Patch) -> None:
        """Read the tables. One that cannot be read now hides neither the frame nor the others."""
        for section in self._sections:
            try:
                await section.read(states, patch)
            except grpc.aio.AioRpcError as error:
                log.info("table not read", table=type(section).__name__, reason=error.details())
                if error.code() is grpc.StatusCode.UNAVAILABLE:
                    return

    def _began_anew(self, states: vrm_pb2.States, frame: Frame) -> bool:
        """Return whether the VRM has started again, and still lacks reports of hosts in use."""
        if states.generation != self._generation:
            self._began_s = states.now_s if self._generation else -np.inf
            self._generation = states.generation
        if states.now_s - self._began_s > self._reports_s:
            return False
        unheard = frame.host_state == HostDisplayState.SILENT
        return bool((unheard & (self._last.host_state == HostDisplayState.IN_USE)).any())


def host_changes(frame: Frame, before: Frame) -> list[list[float]]:
    """Return hosts whose display state has changed, with the number of VMs that are on there."""
    changed = np.flatnonzero(frame.host_state != before.host_state)
    if not len(changed):
        return []
    here = frame.vm_host[~np.isin(frame.vm_state, NOT_ON_HOST)]
    vms = np.bincount(here, minlength=NO_HOST + 1)
    return [
        [round(frame.time_s, 2), int(row), int(frame.host_state[row]), int(vms[row])]
        for row in changed
    ]


#: Rack and cluster of hosts, by their names.
_Places = dict[str, tuple[str, str]]


def _places(datacenter: Datacenter) -> _Places:
    return {host.name: (host.rack, host.cluster) for host in datacenter.hosts}


def _host_facts(places: _Places) -> dict[str, Any]:
    racks = sorted({rack for rack, _ in places.values()})
    return {
        "racks": racks,
        "rack": [racks.index(rack) for rack, _ in places.values()],
        "hosts": list(places),
        "domain": HostNames(places).shared_domain,
        "cluster": [cluster for _, cluster in places.values()],
    }


def about(datacenter: Datacenter, source: str) -> dict[str, Any]:
    """Return the facts of a datacenter for the page. Only those of its hosts may change."""
    starts = datacenter.starts_at
    platform = PLATFORMS.get(datacenter.platform)
    return {
        "datacenter": datacenter.name,
        "source": source,
        "platform": platform.title if platform else "",
        "starts": starts.hour * 3600 + starts.minute * 60 + starts.second,
        "interval": datacenter.heartbeat_interval_s,
        "speed": datacenter.speed,
        **_host_facts(_places(datacenter)),
        "clusters": [cluster.name for cluster in datacenter.clusters],
        "ha_off": [cluster.name for cluster in datacenter.clusters if not cluster.ha],
        "other_site": datacenter.second_site.datacenter.name if datacenter.second_site else "",
        "service_specs": [
            asdict(service) | {"has_objective": has_objective(service, datacenter)}
            for service in datacenter.services
        ],
    }
