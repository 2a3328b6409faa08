"""Waits for a lost site, and for recoveries at another one. No single VRM can record them."""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

import grpc

from cluster.rpc.v1.common_pb2 import VM_STATE_RUNNING
from cluster.rpc.v1.vrm_pb2 import GetStatesRequest
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.telemetry.state_history.sections.pace import Slow
from cluster.telemetry.state_history.sections.parties import ANSWER_S
from cluster.telemetry.state_history.sections.section import Channel, Patch
from cluster.telemetry.state_history.source import Row
from fusion.availability.guest_record.outages import GuestOutage
from fusion.chaos.faults.kinds import Extent, spec_of
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.site_waits import with_site_waits
from fusion.health.accounts.waits import Wait
from fusion.health.faults import InjectedFault
from fusion.spec import Datacenter


class SiteMoves:
    """Follows each VM of a site group from the beginning of a move until it runs at its target."""

    def __init__(self, datacenter: Datacenter, vrm_of: Callable[[str], Channel | None]) -> None:
        self._here = datacenter.name
        self._boot_s = {vm.spec.name: vm.spec.limited_boot_s for vm in datacenter.vms}
        self._vrm_of = vrm_of
        self._running = Slow(self._read_running)
        self._site_of: dict[str, str] = {}  # by group
        self._recoveries: dict[str, list[Wait]] = {}  # by VM

    async def follow(self, now_s: float, patch: Patch) -> bool:
        """Take the changes of a sample; return whether a recovery was under way."""
        for group in patch.tables.get("site_groups", {}).values():
            if group["ended"] is None:
                self._note_group(group, now_s)
        under_way = self._under_way()
        running = await self._running.answer() if under_way else None
        for wait in under_way:
            if running and (wait.subject, wait.vm) in running:
                self._recoveries[wait.vm][-1] = wait.ended(now_s)
        return bool(under_way)

    def add_to(self, facts: Facts) -> Facts:
        """Return ``facts`` with the waits for sites. A VM that runs elsewhere is not down."""
        guests = facts.guests and {
            vm: [self._until_recovery(outage) for outage in own] for vm, own in facts.guests.items()
        }
        recoveries = [wait for own in self._recoveries.values() for wait in own]
        faults = [fault for fault in facts.faults if not self._is_of_other_site(fault)]
        waits = with_site_waits(facts.waits, recoveries, faults, guests or ())
        return replace(facts, waits=waits, guests=guests)

    def _is_of_other_site(self, fault: InjectedFault) -> bool:
        return spec_of(fault.kind).extent is Extent.SITE and self._here not in fault.targets

    def _note_group(self, group: Row, now_s: float) -> None:
        site = group["copied_to"] if group["state"] == "moving" else group["served_by"]
        if site == self._site_of.get(group["name"], self._here):
            return
        self._site_of[group["name"]] = site
        due_s = now_s + max((self._boot_s.get(vm, 0.0) for vm in group["vms"]), default=0.0)
        for vm in group["vms"]:
            earlier = [wait.ended(now_s) for wait in self._recoveries.get(vm, ())]
            wait = Wait(vm, WaitCause.SITE_RECOVERY, site, now_s, due_s=due_s)
            self._recoveries[vm] = [*earlier, wait]

    def _under_way(self) -> list[Wait]:
        return [own[-1] for own in self._recoveries.values() if own[-1].is_open]

    async def _read_running(self) -> set[tuple[str, str]]:
        """Return site and name of the VMs that run at the targets of recoveries."""
        running = set[tuple[str, str]]()
        for site in dict.fromkeys(wait.subject for wait in self._under_way()):
            if channel := self._vrm_of(site):
                with suppress(grpc.aio.AioRpcError):
                    states = await VrmStub(channel).GetStates(GetStatesRequest(), timeout=ANSWER_S)
                    vms = zip(states.vm, states.vm_state, strict=True)
                    running.update((site, vm) for vm, state in vms if state == VM_STATE_RUNNING)
        return running

    def _until_recovery(self, outage: GuestOutage) -> GuestOutage:
        ends_s = (wait.to_s for wait in self._recoveries.get(outage.vm, ()))
        to_s = next((end_s for end_s in ends_s if end_s > outage.from_s), math.inf)
        return outage.ended(to_s)
