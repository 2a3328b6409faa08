"""Lists of nodes and CPUs as users write them, and rules for the NUMA settings of VMs."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from fusion.base.violation import Violation
from fusion.errors import InvalidInput
from fusion.settings.numa import HostNuma, VmNuma
from fusion.units import format_count, format_mhz

#: More nodes and CPUs than any host has; longer lists are refused before they are expanded.
MOST_NODES, MOST_CPUS = 64, 65_536

_PART = re.compile(r"\s*([0-9]{1,9})\s*(?:-\s*([0-9]{1,9})\s*)?", re.ASCII)


def parse_numbers(text: str, most: int) -> tuple[int, ...]:
    """Return the numbers of a list such as ``0-3,8``, each below ``most``, in their order.

    Raises ``InvalidInput``.
    """
    found: set[int] = set()
    for part in text.split(","):
        match = _PART.fullmatch(part)
        if match is None:
            raise InvalidInput(f"{text!r} is not a list of numbers; use the form 0-3,8")
        first = int(match[1])
        last = int(match[2] or first)
        if last < first:
            raise InvalidInput(f"{part.strip()!r} is an empty range; use {last}-{first}")
        if last >= most:
            raise InvalidInput(f"{last} is too large; must be from 0 to {most - 1}")
        found.update(range(first, last + 1))
    return tuple(sorted(found))


def format_numbers(numbers: Sequence[int]) -> str:
    """Return sorted numbers as a list such as ``0-3,8``."""
    ranges: list[list[int]] = []
    for number in numbers:
        if ranges and number == ranges[-1][1] + 1:
            ranges[-1][1] = number
        else:
            ranges.append([number, number])
    return ",".join(str(first) if first == last else f"{first}-{last}" for first, last in ranges)


def numa_text(numa: VmNuma) -> str:
    """Return the binding of a VM as users read it."""
    parts = [
        f"{title} {format_numbers(numbers)}"
        for title, numbers in (("nodes", numa.nodes), ("CPUs", numa.cpus))
        if numbers
    ]
    if numa.virtual_nodes:
        parts.append(f"{numa.virtual_nodes} virtual nodes")
    return ", ".join(parts) or "auto"


def numa_violations(
    numa: VmNuma, vcpus: int, vcpu_mhz: float, reservation_mhz: float
) -> Iterator[Violation]:
    """Yield the rules that the NUMA settings of a VM break on any host."""
    if numa.nodes and numa.cpus:
        yield Violation(
            "numa",
            "a VM can be bound to nodes or to CPUs, but not both",
            "specify only the CPUs, which determine the nodes",
        )
    if numa.cpus and reservation_mhz > len(numa.cpus) * vcpu_mhz:
        yield Violation(
            "numa.cpus",
            f"{format_count(len(numa.cpus), 'CPU')} can't provide the "
            f"{format_mhz(reservation_mhz)} that the VM reserves",
            "add more CPUs, or lower the reservation",
        )
    if numa.virtual_nodes > vcpus:
        yield Violation(
            "numa.virtual_nodes",
            f"{numa.virtual_nodes} is more than the VM's {format_count(vcpus, 'vCPU')}",
            f"must be at most {vcpus}",
        )


def host_violations(
    numa: VmNuma, hosts: Sequence[tuple[HostNuma, int]], cluster: str
) -> Iterator[Violation]:
    """Yield the rules that the binding of a VM breaks on ``hosts``, each with its number of CPUs.

    One of them must have all nodes or CPUs to which the VM is bound.
    """
    with_nodes = [cpus for host, cpus in hosts if host.nodes > 1]
    for field, what, wanted, there, leave_out in (
        ("numa.nodes", "node", numa.nodes, [host.nodes for host, _ in hosts], "remove it"),
        ("numa.cpus", "CPU", numa.cpus, with_nodes, "use vcpus to set the number of CPUs"),
    ):
        if not wanted or not hosts:
            continue
        most = max(there, default=1)
        if most == 1:
            yield Violation(
                field,
                f"the hosts in cluster {cluster} have only one NUMA node each",
                f"{leave_out}, or set numa_nodes for the hosts in the datacenter file",
            )
        elif wanted[-1] >= most:
            yield Violation(
                field,
                f"no host in cluster {cluster} has {what} {wanted[-1]}",
                f"they have {what}s 0 to {most - 1}",
            )
