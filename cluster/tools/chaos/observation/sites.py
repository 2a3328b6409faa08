"""Observes what a second site adds to a run: its VMs and events, copies, and recoveries."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from itertools import pairwise
from typing import NamedTuple

import grpc

from cluster.rpc.v1 import common_pb2, recoveries_pb2, sites_pb2, vrm_pb2
from cluster.rpc.v1.recoveries_pb2_grpc import RecoveriesStub
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM, at_site
from cluster.tools.chaos.observation.measurements import WORKING, VmSample, vm_samples
from fusion.availability.sites import RecoveryKind
from fusion.chaos.experiment.evidence import LineLoad, SiteRecovery, StartStep
from fusion.policy.sites import SiteRole
from fusion.spec import Datacenter


class SiteMeasurement(NamedTuple):
    """Measurement of both sites.

    ``vms`` are those of groups that the second site serves. ``copy_age_s`` is that of the oldest
    copy, unless a group has none or no VRM answers.
    """

    vms: Sequence[VmSample] = ()
    copy_age_s: float | None = None
    #: Answer of the second site; None without one.
    states: vrm_pb2.States | None = None

    def with_first(self, first: Sequence[VmSample]) -> list[VmSample]:
        """Return the VMs of the first site, each of a group as it is where that is served."""
        served = {vm.name: vm for vm in self.vms}
        return [served.get(vm.name, vm) for vm in first]

    def gauges(self, wanted: frozenset[str], classes: Sequence[str]) -> Iterator[tuple[str, float]]:
        """Yield the gauges that need no answer of the first site: of classes wholly served here."""
        served = {vm.name: vm.state in WORKING for vm in self.vms}
        for pattern in ("", *classes):
            ours = [vm for vm in wanted if fnmatchcase(vm, pattern or "*")]
            if ours and all(vm in served for vm in ours):
                suffix, running = f"@{pattern}" if pattern else "", sum(served[vm] for vm in ours)
                yield f"vms_running{suffix}", float(running)
                yield f"vms_running_share{suffix}", running / len(ours)
        if self.copy_age_s is not None:
            yield "copy_age_s", self.copy_age_s


class SecondSiteObserver:
    """Asks the VRMs of both sites. Methods with a ``limit_s`` raise ``AioRpcError``."""

    def __init__(self, network: Network, datacenter: Datacenter) -> None:
        assert datacenter.second_site is not None
        self._name = datacenter.second_site.datacenter.name
        self._groups = [group.name for group in datacenter.site_groups]
        self._channels = {
            datacenter.name: network.channel(VRM),
            self._name: network.channel(at_site(VRM, self._name)),
        }
        self._vrm = VrmStub(self._channels[self._name])
        self._zero_s = dict.fromkeys(self._channels, 0.0)  # beginning of the run, by their clocks
        self._last_event = 0
        self._numbers: dict[str, int] = {}  # highest at which each group was served
        self._line_bps = datacenter.second_site.line.copy_bps
        self._first_numbers: dict[str, int] = {}
        #: Sites that were seen to take a group since the first measurement, or to ask for one.
        self.recovering: set[str] = set()
        self.line_loads: list[LineLoad] = []

    @property
    def sites(self) -> Sequence[str]:
        return [*self._channels]

    async def begin(self, limit_s: float) -> None:
        """Start to count instants and events."""
        replies = await asyncio.gather(*(self._list(site, limit_s) for site in self.sites))
        self._zero_s = {site: e.now_s for site, e in zip(self.sites, replies, strict=True)}
        request = vrm_pb2.WatchEventsRequest(last=1)
        async for event in self._vrm.WatchEvents(request, timeout=limit_s):
            self._last_event = event.number

    async def measure(
        self, at_s: float, request: vrm_pb2.GetStatesRequest, limit_s: float
    ) -> SiteMeasurement:
        """Measure what can be measured within ``limit_s``."""
        first, second, states = await asyncio.gather(
            self._groups_at(self.sites[0], limit_s),
            self._groups_at(self._name, limit_s),
            self._states(request, limit_s),
        )
        vms = () if states is None else vm_samples(states)
        self._note_line_load(at_s, first, second)
        ages_s: dict[str, float] = {}
        for group in (*first, *second):
            self._numbers[group.name] = max(group.seat.number, self._numbers.get(group.name, 0))
            if group.age_s >= 0:  # the sender learns last that a copy is complete
                ages_s[group.name] = min(group.age_s, ages_s.get(group.name, group.age_s))
        for site, groups in zip(self.sites, (first, second), strict=True):
            self._note_recoveries(site, groups)
        served = {
            vm
            for group in second
            if group.seat.role == "serving" and group.seat.number == self._numbers[group.name]
            for vm in group.vms
        }
        known = bool(self._groups) and all(name in ages_s for name in self._groups)
        return SiteMeasurement(
            [vm._replace(host=self._host(vm)) for vm in vms if vm.name in served],
            max(ages_s.values()) if known else None,
            states,
        )

    def _note_recoveries(self, site: str, groups: Sequence[sites_pb2.SiteGroup]) -> None:
        for group in groups:
            first_number = self._first_numbers.setdefault(group.name, self._numbers[group.name])
            takes_it = group.seat.role in (SiteRole.ASKING, SiteRole.SERVING)
            if takes_it and group.seat.number > first_number:
                self.recovering.add(site)

    def _note_line_load(self, at_s: float, *sites: Sequence[sites_pb2.SiteGroup]) -> None:
        """Note the load of the busier direction, unless no site knows of one."""
        loads = [
            LineLoad(
                at_s=at_s,
                change_bps=round(sum(group.change_bps for group in groups), 0),
                line_bps=self._line_bps,
                volume_bytes=sum(group.changing_bytes for group in groups),
            )
            for groups in sites
            if any(group.HasField("change_bps") for group in groups)
        ]
        load = max(loads, key=lambda each: each.change_bps, default=None)
        last_bps = self.line_loads[-1].change_bps if self.line_loads else 0.0
        if load is not None and load.change_bps != last_bps:
            self.line_loads.append(load)

    @property
    def second_zero_s(self) -> float:
        """Beginning of the run by the clock of the second site."""
        return self._zero_s[self._name]

    async def events(self, first_zero_s: float, limit_s: float) -> list[vrm_pb2.Event]:
        """Return the events of the second site, with its name and by the clock of the first one."""
        request = vrm_pb2.WatchEventsRequest(after=self._last_event)
        events = [event async for event in self._vrm.WatchEvents(request, timeout=limit_s)]
        for event in events:
            event.time_s += first_zero_s - self._zero_s[self._name]
            event.message = f"{self._name}: {event.message}"
        return events

    async def recoveries(self, site: str, limit_s: float) -> list[SiteRecovery]:
        """Return the recoveries at a site since the beginning."""
        zero_s, reply = self._zero_s[site], await self._list(site, limit_s)
        return [
            _observed(each, site, zero_s) for each in reply.recoveries if each.began_s >= zero_s
        ]

    def _host(self, vm: VmSample) -> str:
        on_host = vm.host and vm.state != common_pb2.VM_STATE_CREATING
        return at_site(vm.host, self._name) if on_host else ""

    async def _list(self, site: str, limit_s: float) -> recoveries_pb2.ListRecoveriesReply:
        request = recoveries_pb2.ListRecoveriesRequest()
        reply: recoveries_pb2.ListRecoveriesReply = await RecoveriesStub(
            self._channels[site]
        ).ListRecoveries(request, timeout=limit_s)
        return reply

    async def _groups_at(self, site: str, limit_s: float) -> Sequence[sites_pb2.SiteGroup]:
        try:
            stub = SitesStub(self._channels[site])
            return [*(await stub.GetSites(sites_pb2.GetSitesRequest(), timeout=limit_s)).groups]
        except grpc.aio.AioRpcError:
            return ()

    async def _states(
        self, request: vrm_pb2.GetStatesRequest, limit_s: float
    ) -> vrm_pb2.States | None:
        try:
            states: vrm_pb2.States = await self._vrm.GetStates(request, timeout=limit_s)
        except grpc.aio.AioRpcError:
            return None
        return states


def _observed(recovery: recoveries_pb2.Recovery, site: str, zero_s: float) -> SiteRecovery:
    def within(at_s: float) -> float | None:
        return at_s - zero_s if at_s >= 0 else None

    return SiteRecovery(
        group=recovery.group,
        site=site,
        kind=recovery.kind,
        began_s=recovery.began_s - zero_s,
        served_s=recovery.served_s - zero_s,
        copy_s=recovery.copy_s - zero_s,
        ended_s=None if recovery.problem else within(recovery.ended_s),
        bound_s=recovery.bound_s,
        steps=tuple(
            StartStep(tuple(step.vms), within(step.started_s), within(step.answered_s))
            for step in recovery.steps
        ),
        problem=recovery.problem,
        copy_every_s=recovery.copy_every_s,
    )


def recovery_outcomes(recoveries: Sequence[SiteRecovery]) -> Iterator[tuple[str, float]]:
    """Yield the outcomes of recoveries; times only if all of them have ended with answers."""
    ours = [each for each in recoveries if each.kind != RecoveryKind.TEST]
    if not ours:
        return
    lasted_s = [each.lasted_s for each in ours if each.lasted_s is not None]
    if len(lasted_s) == len(ours):
        yield "site_rto_s", max(lasted_s)
        yield (
            "site_overrun_s",
            max(0.0, *(s - e.bound_s for s, e in zip(lasted_s, ours, strict=True))),
        )
    early = (
        len(step.vms)
        for each in ours
        for before, step in pairwise(each.steps)
        if step.started_s is not None
        and (before.answered_s is None or step.started_s < before.answered_s)
    )
    yield "starts_out_of_order", float(sum(early))
