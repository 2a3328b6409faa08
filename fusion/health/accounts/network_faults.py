"""The faults of the network that can have silenced a VM, judged by the hosts on which it worked."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace

from fusion.availability.guest_record.places import with_ends
from fusion.base.names import some_of
from fusion.chaos.faults.kinds import FaultKind, spec_of
from fusion.chaos.faults.shared_planes import hosts_cut_off
from fusion.chaos.splits.ends import VRM, pairs_of
from fusion.chaos.splits.lanes import MANAGEMENT, STORAGE
from fusion.health.accounts.causes import TRUNK_KEY, WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.steps import Step
from fusion.health.accounts.waits import Wait
from fusion.health.faults import InjectedFault
from fusion.hosts.chassis import sharing_of
from fusion.networks.port_states import PortStates
from fusion.networks.switching.ports import Port
from fusion.networks.vm_cards import cards_of, group_of

#: Faults that take the links of network cards.
_OF_WIRING = (FaultKind.SWITCH_DOWN, FaultKind.UPLINK_DOWN)

#: Causes that a cut of a plane can lead to, and that stay true then.
_PLANE_OF = {
    WaitCause.NO_STORAGE: STORAGE,
    WaitCause.POOL_BLOCKED: STORAGE,
    WaitCause.NO_QUORUM: MANAGEMENT,
}


def hosts_during(vm: str, from_s: float, to_s: float, facts: Facts) -> set[str]:
    """Return the hosts on which ``vm`` worked in a period; none if they are not recorded."""
    places = with_ends(facts.places.get(vm, ()))
    return {place.host for place, left_s in places if place.from_s <= to_s and left_s >= from_s}


class NetworkFaults:
    """Tells the faults of a VM's own links from those of other hosts."""

    def __init__(self, facts: Facts) -> None:
        datacenter = facts.datacenter
        self._facts = facts
        self._hosts = {host.name for host in datacenter.all_hosts}
        self._same_process = sharing_of(datacenter)
        pools = set(datacenter.shared_pools)
        specs = [vm.spec for vm in datacenter.vms]
        self._on_pools = {spec.name for spec in specs if not pools.isdisjoint(spec.arrays)}
        #: VMs whose answers also pass the links of another host: of a sender, or of a standby.
        self._with_partners = {request.receiver for request in datacenter.traffic.requests}
        self._with_partners.update(it.name for it in specs if it.fault_tolerance is not None)
        self._cut_off: dict[tuple[str, frozenset[str]], set[str]] = {}  # by plane and failed parts

    def with_cut(self, wait: Wait, host: str) -> Wait:
        """Return ``wait`` with the faults that have cut ``host`` off, if it is due to these.

        The VRM cannot tell a host that is cut off from one that is down, nor can a host tell why
        its storage is silent.
        """
        if wait.cause in _PLANE_OF and not wait.detail:
            plane = _PLANE_OF[wait.cause]
            cuts = self._of_wiring(wait, host, plane) or self._only_suspects(wait, plane)
            return replace(wait, detail=_format(cuts))
        if wait.cause is not WaitCause.HOST_DOWN:
            return wait
        host = wait.subject
        during = self._during(wait)
        if any(host in it.targets and spec_of(it.kind).stops_target for it in during):
            return wait
        partitions = [fault for fault in during if _parts_from_vrm(fault, host)]
        if (
            cuts := self._of_wiring(wait, host, MANAGEMENT)
            or partitions
            or self._only_suspects(wait, MANAGEMENT)
        ):
            return replace(wait, cause=WaitCause.NO_NETWORK, subject=wait.vm, detail=_format(cuts))
        return wait

    def with_cut_after_boot(self, wait: Wait) -> Wait:
        """Return ``wait`` with no expected end if its host will be cut off after booting.

        The VRM sees that a host has power, but not that it will be unable to register.
        """
        for row, step in enumerate((wait.as_step(), *wait.then)):
            if step.cause is WaitCause.HOST_BOOT and (cuts := self._cuts_from_vrm(step.subject)):
                cut = Step(WaitCause.NO_NETWORK, step.subject, math.inf, detail=_format(cuts))
                return wait.with_steps((*wait.then[:row], cut, *wait.then[row:]))
        return wait

    def with_missing_vlan(self, wait: Wait, from_s: float) -> Wait:
        """Return ``wait`` with the VLAN that is missing on the way that its fault has left.

        Its VM has been silent since ``from_s``.
        """
        facts, at_s = self._facts, max(wait.from_s, from_s)
        in_force = (it for it in facts.faults if it.from_s <= at_s < it.to_s)
        failed = [
            name for it in in_force if it.kind != FaultKind.SLOW_UPLINK for name in it.targets
        ]
        config = facts.datacenter.network
        if config is None or not config.wiring.limits_vlans:
            return wait
        uplinks = [
            (each.host, uplink.nic)
            for each in config.wiring.hosts
            for uplink in each.uplinks
            if uplink.to in failed or f"{each.host}.{uplink.nic}" in failed
        ]
        states = PortStates(config, uplinks, set(failed).intersection(config.wiring.physical))
        for spec in (vm.spec for vm in facts.datacenter.vms if vm.spec.name == wait.vm):
            group = group_of(next(iter(cards_of(spec).values())))
            for host in sorted(hosts_during(wait.vm, at_s, at_s, facts)):
                if missing := states.missing_vlan(Port(wait.vm, wait.vm, group, "", host=host)):
                    detail = f"{missing} during {wait.detail}"
                    return replace(wait, detail=detail, other_key=TRUNK_KEY)
        return wait

    def _cuts_from_vrm(self, host: str) -> list[InjectedFault]:
        """Return the faults in force that are certain to keep ``host`` from the VRM."""
        now = Wait("", WaitCause.NO_NETWORK, host, self._facts.now_s)
        nodes = pairs_of(self._facts.datacenter).get(VRM, (VRM,))

        def separates(end: Sequence[str], other_end: Sequence[str]) -> bool:
            return host in end and (VRM in other_end or set(nodes).issubset(other_end))

        partitions = [
            fault
            for fault in self._during(now)
            if _is_management_partition(fault)
            and (separates(fault.targets, fault.peers) or separates(fault.peers, fault.targets))
        ]
        return partitions or self._of_wiring(now, host, MANAGEMENT)

    def _during(self, wait: Wait) -> list[InjectedFault]:
        return [it for it in self._facts.faults if it.from_s < wait.to_s and wait.from_s < it.to_s]

    def _only_suspects(self, wait: Wait, plane: str) -> list[InjectedFault]:
        """Return the faults during ``wait``, if all can stall ``plane`` on links that are up."""
        during = self._during(wait)

        def can_stall(fault: InjectedFault) -> bool:
            stalls_data = fault.kind == FaultKind.MTU_MISMATCH and STORAGE in fault.planes
            return fault.kind == FaultKind.SWITCH_DOWN or (stalls_data and plane == STORAGE)

        return during if all(map(can_stall, during)) else []

    def _of_wiring(self, wait: Wait, host: str, plane: str) -> list[InjectedFault]:
        """Return the first faults of switches and uplinks that together cut ``host`` off."""
        faults = [fault for fault in self._during(wait) if fault.kind in _OF_WIRING]
        for at_s in sorted(fault.from_s for fault in faults):
            in_force = [fault for fault in faults if fault.from_s <= at_s < fault.to_s]
            failed = frozenset(target for fault in in_force for target in fault.targets)
            if (plane, failed) not in self._cut_off:
                self._cut_off[plane, failed] = hosts_cut_off(self._facts.datacenter, plane, failed)
            if host in self._cut_off[plane, failed]:
                return in_force
        return []

    def reaching(
        self, vm: str, from_s: float, to_s: float, faults: Sequence[InjectedFault]
    ) -> list[InjectedFault]:
        """Return those of ``faults`` that can explain a silence of ``vm`` in a period.

        A fault of other hosts counts only if no nearer one does, and the VM needs other hosts.
        """
        hosts = hosts_during(vm, from_s, to_s, self._facts)
        if not hosts:
            return list(faults)
        with_same_links = hosts.union(*(self._same_process.get(host, ()) for host in hosts))
        other_hosts = self._hosts - with_same_links
        near = [fault for fault in faults if not other_hosts.issuperset(fault.targets)]
        return near or [fault for fault in faults if self._needs_other_hosts(vm, fault)]

    def has_delayed_ports(self, fault: InjectedFault, vm: str, until_s: float) -> bool:
        """Return whether ``vm`` came to a host with ``late_ports`` before ``until_s``."""
        return fault.kind == FaultKind.LATE_PORTS and any(
            place.host in fault.targets and fault.from_s <= place.from_s < until_s
            for place in self._facts.places.get(vm, ())
        )

    def _needs_other_hosts(self, vm: str, fault: InjectedFault) -> bool:
        affects_storage = not fault.planes or "storage" in fault.planes
        return vm in self._with_partners or (affects_storage and vm in self._on_pools)


def _parts_from_vrm(fault: InjectedFault, host: str) -> bool:
    """Return whether ``fault`` is a partition that can keep the VRM from hearing ``host``."""
    return _is_management_partition(fault) and (host in fault.targets or VRM in fault.targets)


def _is_management_partition(fault: InjectedFault) -> bool:
    return fault.kind == FaultKind.PARTITION and MANAGEMENT in fault.planes


def _format(faults: Sequence[InjectedFault]) -> str:
    """Return words such as ``switch_down of sw-a, sw-b``; none without faults."""
    targets: dict[str, list[str]] = {}
    for fault in faults:
        targets.setdefault(fault.kind, []).extend(fault.targets)
    return "; ".join(f"{kind} on {some_of(sorted({*names}))}" for kind, names in targets.items())
