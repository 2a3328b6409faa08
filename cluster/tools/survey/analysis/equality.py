"""Parts that are equal: swapping them changes nothing that matters to services."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from copy import copy
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.tools.survey.analysis.failures import DISKS, Failure, Part
from cluster.tools.survey.analysis.impact import ImpactModel, Room
from cluster.tools.survey.analysis.side_effects import armed_hosts, standby_hosts
from cluster.tools.survey.analysis.vm_signs import VmSigns, digest
from fusion.chaos.faults.racks import crashes_in
from fusion.hosts.chassis import chassis_of
from fusion.spec import Datacenter

#: Signs of the VMs that a part has of each service, by the name of the service.
_Content = Mapping[str, list[str]]


class Equality:
    """Signs of parts. Parts with one sign carry VMs of the same specification, services and rules.

    Hosts also have the same duties in pools, and VMs have their volumes on the same hosts.
    Names and loads do not count. Of VMs of no service, the number that stays down counts,
    and whether they leave room after a failure; ``counts_all_vms`` adds their boot times.
    Services of one form with equal VMs are equal too, except those that others need. ``placement``
    has the host of each VM. A part is signed when its failure is first compared.
    """

    def __init__(
        self, impact: ImpactModel, placement: Mapping[str, str], *, counts_all_vms: bool = False
    ) -> None:
        self._impact = impact
        self._counts_all_vms = counts_all_vms
        self._pinned = {spec.only_host for spec in impact.specs.values()}
        self._plain = dict(self._plain_signs())
        self._describe(Room(impact, placement), VmSigns(impact), dead=())

    def _describe(self, room: Room, vms: VmSigns, dead: Collection[str]) -> None:
        """Set all that depends on the state of the datacenter."""
        self.room = room
        self._vms = vms
        self._dead = dead
        self._duties = _duties(self._impact.datacenter, room.placement)
        self._signs: dict[Part, str] = {}
        self._contents: dict[Part, _Content] = {}

    def with_spread(self) -> Equality:
        """Return a finer relation: the VMs of equal services also share hosts, racks and arrays
        alike, which matters for a second failure.
        """
        other = copy(self)
        other._describe(self.room, self._vms.with_spread(self.room.placement), dead=())
        return other

    def after_failure(
        self, room: Room, *, down: Iterable[str], apart: Iterable[str], dead: Collection[str]
    ) -> Equality:
        """Return the relation after a first failure, which has left the VMs as ``room`` has them.

        VMs in ``down`` and hosts in ``dead`` do not run just now. The failure has hit the services
        ``apart``, so these are equal to no others.
        """
        other = copy(self)
        other._describe(room, self._vms.after_failure(room.placement, down, apart), dead)
        return other

    def _plain_signs(self) -> Iterable[tuple[Part, str]]:
        """Yield the signs of hosts and storage without their VMs, which no failure changes."""
        datacenter, pools = self._impact.datacenter, self._impact.pools
        rules = [rule for cluster in datacenter.clusters for rule in cluster.rules if rule.hosts]
        for host in datacenter.hosts:
            plain = replace(host, name="", rack="")
            bound = [rule.name for rule in rules if _named(host.name, rule.hosts)]
            sign = plain, bound, host.name in self._pinned, pools.duties_of(host.name)
            yield Part("host", host.name), digest(sign)
        managing = [vm for vm in self._impact.specs.values() if vm.name in datacenter.manager.vms]
        for array in datacenter.arrays:
            of_vrm = [vm.name for vm in managing if array.name in vm.arrays]
            plain_array = replace(array, name="", datastores=())
            yield Part("array", array.name), digest((plain_array, of_vrm))
            for datastore in array.datastores:
                yield Part("datastore", datastore.name), digest(datastore.capacity_bytes)

    def _sign_of(self, part: Part) -> str:
        if part not in self._signs:
            self._signs[part] = self._new_sign(part)
        return self._signs[part]

    def _new_sign(self, part: Part) -> str:
        """Return the sign of ``part``; that of a part which equals no other one is its name."""
        if part.role == "VM" and part.name in self._vms:
            return self._vms.of_guest(part.name)
        if part.role == DISKS:
            own_name = part.name if part.name in self._pinned else ""
            return self._sign_of(carrier_of(part)) + own_name
        if part.role == "uplink" and carrier_of(part) in self._plain:
            card = part.name.rpartition(".")[2]
            return f"{card} {self._sign_of(carrier_of(part))}"
        if hosts := self._impact.hosts_in(part):
            bare = sorted((self._plain[Part("host", it)], self._duties[it]) for it in hosts)
            dead = hosts.union(self._dead)
            room = self._homeless(dead), self.room.overfills(dead)
            others = self._sign_of_others(part, dead)
            content = sorted(self._new_content(part).values())
            rack = part.name if part.role == "rack" else ""
            arrays = [name for _, name in crashes_in(rack, self._impact.datacenter.arrays)]
            return digest((bare, content, room, others, self._needed_on(part), arrays))
        if part in self._plain:
            users = sum(vm not in self._vms for vm in self._impact.running_on(part, self.room))
            content = sorted(self._new_content(part).values())
            return digest((self._plain[part], content, users, self._needed_on(part)))
        return str(part)

    def _needed_on(self, part: Part) -> list[str]:
        """Return the VMs of ``part`` that other guests wait for after a boot."""
        needed = self._impact.needs_met_by
        return sorted(vm for vm in self._impact.vms_on(part, self.room) if vm in needed)

    def _sign_of_others(self, part: Part, dead: Collection[str]) -> tuple[int, list[float]]:
        """Return how many VMs of no service stay down after the death of a host or a rack, and the
        boot times of those that return.
        """
        others = {vm for vm in self._impact.vms_on(part, self.room) if vm not in self._vms}
        returning = others.difference(self.room.homeless(dead), self._impact.not_restarted)
        counted = returning if self._counts_all_vms else ()
        boots_s = sorted(self._impact.specs[vm].limited_boot_s for vm in counted)
        return len(others) - len(returning), boots_s

    def _homeless(self, dead: Collection[str]) -> list[str]:
        """Return the signs of the VMs of services that find no room without the hosts ``dead``."""
        return sorted(self._vms[vm] for vm in self.room.homeless(dead) if vm in self._vms)

    def _content_of(self, failure: Failure) -> _Content:
        """Return the content of the part that fails. It is kept, unlike those behind signs."""
        part = carrier_of(failure.part)
        if part not in self._contents:
            self._contents[part] = self._new_content(part)
        return self._contents[part]

    def _new_content(self, part: Part) -> _Content:
        found: dict[str, list[str]] = {}
        for vm in [part.name] if part.role == "VM" else self._impact.vms_on(part, self.room):
            for service in self._vms.services_of(vm):
                found.setdefault(service, []).append(self._vms[vm])
        return {service: sorted(signs) for service, signs in found.items()}

    def classes(self, failures: Iterable[Failure]) -> list[list[Failure]]:
        """Return ``failures`` in groups of equal ones, in their order."""
        found: dict[tuple[str, str, str], list[Failure]] = {}
        for each in failures:
            found.setdefault((each.kind, each.words, self._sign_of(each.part)), []).append(each)
        return list(found.values())

    def with_others(
        self, equal: Iterable[Failure], deaths: Sequence[Failure]
    ) -> list[list[Failure]]:
        """Return ``equal`` failures in groups that are also equal together with one of ``deaths``.

        Hosts without VMs of services differ then: by their rack, and by the room that they have.
        """
        racks = {host.name: host.rack for host in self._impact.datacenter.hosts}
        others = [hosts for each in deaths if (hosts := self._impact.hosts_of(each))]
        found: dict[str, list[Failure]] = {}
        for each in equal:
            ours = self._impact.hosts_of(each)
            around = {self._sign_of(Part("rack", racks[host])) for host in ours}
            homeless = sorted(self._homeless(ours | hosts) for hosts in others if not ours & hosts)
            found.setdefault(repr((around, homeless)), []).append(each)
        return list(found.values())

    def exchanged(self, one: Failure, other: Failure) -> dict[str, str]:
        """Return the service that takes the place of each one if ``other`` fails in place of
        ``one``, which is equal. Services that keep their place have no entry.
        """
        if one.part == other.part:
            return {}
        ours, theirs = self._content_of(one), self._content_of(other)
        names = [
            sorted(each, key=lambda name: (self._vms.forms[name], each[name], name))
            for each in (ours, theirs)
        ]
        found = dict(zip(*names, strict=True))
        replaces = {new: old for old, new in found.items()}
        for displaced in theirs.keys() - ours.keys():
            free = displaced
            while free in replaces:
                free = replaces[free]
            found[displaced] = free
        return {old: new for old, new in found.items() if old != new}

    def serves(self, failure: Failure, service: str) -> bool:
        """Return whether the part that fails has a VM of ``service``."""
        return service in self._content_of(failure)


def _duties(datacenter: Datacenter, placement: Mapping[str, str]) -> dict[str, str]:
    """Return what else sets hosts apart: an armed watchdog, VMs of the VRM, and the votes that are
    lost with the links of their process. Hosts that a standby may arm all differ.
    """
    armed, found = armed_hosts(datacenter, placement), dict[str, str]()
    unique = standby_hosts(datacenter, placement)
    voting = {cluster.name for cluster in datacenter.clusters if cluster.quorum}
    for chassis in chassis_of(datacenter):
        voters = (it for it in chassis.hosts if it.cluster in voting and it.start)
        votes = sorted(Counter((it.cluster, it.name in armed) for it in voters).items())
        for host in chassis.hosts:
            managing = [vm for vm in datacenter.manager.vms if placement.get(vm) == host.name]
            own_name = host.name if host.name in unique else ""
            found[host.name] = repr((host.name in armed, managing, votes, own_name))
    return found


def carrier_of(part: Part) -> Part:
    """Return the part that has the VMs: of an uplink or of disks, that is their host."""
    if part.role == "uplink":
        return Part("host", part.name.rpartition(".")[0])
    return Part("host", part.name) if part.role == DISKS else part


def _named(name: str, patterns: Sequence[str]) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in patterns)
