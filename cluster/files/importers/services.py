"""Services that the names of VMs suggest, as comments for the datacenter file."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from cluster.files.importers.inventory import Vm
from cluster.files.importers.names import Names, vm_name
from cluster.files.yaml_text import listing, scalar

_NUMBER = re.compile(r"[0-9]+")


def numbered_groups(vms: Sequence[Vm]) -> dict[tuple[str, str], list[Vm]]:
    """Return running VMs whose names differ only in one number, by the text around it."""
    patterns = {vm: _patterns(vm.name) for vm in vms if vm.start and not vm.has_made_up_name}
    counts = Counter(pattern for found in patterns.values() for pattern in found)
    groups: dict[tuple[str, str], list[Vm]] = {}
    for vm, found in patterns.items():
        for pattern in [each for each in found if counts[each] > 1][:1]:
            groups.setdefault(pattern, []).append(vm)
    return {pattern: members for pattern, members in groups.items() if len(members) > 1}


def offered_services(vms: Sequence[Vm]) -> Iterator[str]:
    """Yield comments with a service for each of the ``numbered_groups``."""
    groups = numbered_groups(vms)
    if not groups:
        return
    yield ""
    yield "# These VMs' names differ only by a number. If any one of a group can stand in for the"
    yield "# others, uncomment its service and the 'services:' line."
    yield "# services:"
    names = Names("service", spell=vm_name)
    for (before, after), members in groups.items():
        name = scalar(names.of(before.rstrip("-_.") + after, (before, after)))
        listed = listing(scalar(vm.name) for vm in members)
        yield f"#   - {{name: {name}, needs: [{{any: {listed}}}]}}"


def _patterns(name: str) -> list[tuple[str, str]]:
    """Return the text before and after each number in ``name``, the last number first."""
    return [(name[: each.start()], name[each.end() :]) for each in _NUMBER.finditer(name)][::-1]
