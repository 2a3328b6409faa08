"""Rules for services."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.expansion.service_expansion import (
    members,
    patterns,
    probe_members,
    services,
)
from cluster.files.datacenter.expansion.traffic_expansion import traffic
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.service_schema import Group
from cluster.files.datacenter.schema.traffic_schema import Traffic
from fusion.settings.services import in_order

#: Groups that are probably meant if their key stands beside that of another.
_EXAMPLES = {
    "majority": "{majority: db-*, takeover: 10s} for a majority that elects a leader",
    "at_least": "{at_least: 2, of: web-*}",
}


def check_services(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    """Add all violations to ``mistakes``."""
    before = len(mistakes.sentences)
    places: dict[str, str] = {}
    checks = _GroupChecks(file, vms, mistakes)
    for index, entry in enumerate(file.services):
        place = f"services[{index}]"
        first = places.setdefault(entry.name, place)
        if first != place:
            mistakes.add(
                f"{place}.name",
                f"{entry.name!r} is already used by {first}; rename one of them",
            )
        if not 0.0 < entry.objective < 1.0:
            mistakes.add(
                f"{place}.objective",
                f"{100 * entry.objective:g}% is not a valid objective; it must be below 100% to "
                "leave an error budget, such as 99.95%",
            )
        for key, groups in {"needs": entry.needs, "wants": entry.wants}.items():
            for row, group in enumerate(groups):
                checks.check(group, f"{place}.{key}[{row}]")
    if len(mistakes.sentences) == before and len(vms) == len(file.vms):
        try:
            in_order(services(file, VmPlans()))  # their VMs have no part in a circle
        except ValueError as circle:
            mistakes.add(
                "services", f"{circle} is a circular dependency; a service can't depend on itself"
            )


class _GroupChecks:
    """Rules for the groups that services need or want, with what all of them look up."""

    def __init__(self, file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
        self._file = file
        self._vms = vms
        self._mistakes = mistakes
        self._probes = [probe.name for probe in file.probes]
        self._services = dict.fromkeys(service.name for service in file.services)
        self._traffic: dict[str, list[Traffic]] = {}
        for entry in file.traffic:
            self._traffic.setdefault(entry.name, []).append(entry)
        #: VMs that get requests, by the name of their traffic, once a group has named it.
        self._asked: dict[str, set[str]] = {}

    def check(self, group: Group, place: str) -> None:
        if not _check_kind(group, place, self._mistakes):
            return
        self._check_traffic_name(group, place)
        # The names of an invalid group of VMs are unknown.
        are_all_vms_known = len(self._vms) == len(self._file.vms)
        if group.service is not None:
            self._check_service_name(group.service, place)
        elif are_all_vms_known:
            self._check_members(group, place)

    def _check_traffic_name(self, group: Group, place: str) -> None:
        if not group.over or group.over in self._traffic:
            return
        hint = did_you_mean(group.over, self._traffic, "available")
        if not self._traffic:
            hint += ', so remove over, or add traffic: [{name: sql, from: "web-*", to: db}]'
        sentence = f"traffic entry {group.over!r} not found in this file; {hint}"
        self._mistakes.add(f"{place}.over", sentence)

    def _check_service_name(self, name: str, place: str) -> None:
        if name not in self._services:
            hint = did_you_mean(name, self._services, "available")
            sentence = f"service {name!r} not found in this file; {hint}"
            self._mistakes.add(f"{place}.service", sentence)

    def _check_members(self, group: Group, place: str) -> None:
        """Check that the members of ``group`` exist, are enough, and get requests."""
        [kind] = group.kinds
        key = "of" if kind == "at_least" else kind
        wanted = str(getattr(group, key))
        for pattern in patterns(wanted):
            if not self._members(pattern):
                sentence = _unmatched(pattern, self._file, group, self._vms)
                self._mistakes.add(f"{place}.{key}", sentence)
                return
        found = self._members(wanted)
        if group.at_least is not None and group.at_least > len(found):
            sentence = f"{group.at_least} VMs must respond, but the group has only {len(found)}"
            self._mistakes.add(f"{place}.at_least", sentence)
        elif unasked := self._without_requests(found, group.over):
            self._mistakes.add(
                f"{place}.over",
                f"{group.over} doesn't send requests to {unasked[0]}, so that VM wouldn't be "
                "measured; use another traffic entry, or remove this key",
            )

    def _members(self, text: str) -> list[str]:
        return [*members(text, self._vms), *probe_members(text, self._vms, self._probes)]

    def _without_requests(self, names: Sequence[str], over: str) -> list[str]:
        """Return those of ``names`` that the traffic ``over`` does not ask, if the file has it."""
        if over not in self._traffic:
            return []
        if over not in self._asked:
            requests = traffic(self._traffic[over], self._vms).requests
            self._asked[over] = {request.receiver for request in requests}
        return [name for name in names if name not in self._asked[over]]


def _check_kind(group: Group, place: str, mistakes: Mistakes) -> bool:
    """Check that ``group`` has the keys of exactly one kind, and return whether it has."""
    kinds = group.kinds
    if len(kinds) != 1:
        found = f"{' and '.join(kinds)} can't be used together" if kinds else "missing"
        example = next((it for kind, it in _EXAMPLES.items() if kind in kinds), "any: web-*")
        mistakes.add(place, f"{found}; for example, {example}")
        return False
    if (group.at_least is None) != (group.of is None):
        mistakes.add(
            f"{place}.of",
            "must be used together with at_least; for example, {at_least: 2, of: web-*}",
        )
        return False
    return True


def _unmatched(pattern: str, file: DatacenterFile, group: Group, vms: VmPlans) -> str:
    """Return the sentence on a ``pattern`` of ``group`` that matches no VM and no probe."""
    probes = [probe.name for probe in file.probes]
    other_services = [
        each.name for each in file.services if group not in (*each.needs, *each.wants)
    ]
    if pattern in other_services:
        hint = f"to refer to that service, use {{service: {pattern}}}"
    else:
        hint = did_you_mean(pattern, [*vms.names, *probes], "available")
    what = "VM or probe" if probes else "VM"
    return f"{pattern!r} doesn't match any {what} in this file; {hint}"
