"""Settings that bind VMs to NUMA nodes or physical CPUs, and the nodes that guests see."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.api import values
from cluster.api.operations.arguments import several
from cluster.rpc.v1 import common_pb2 as common
from fusion.errors import InvalidInput
from fusion.hosts.numa.rules import MOST_CPUS, MOST_NODES, parse_numbers
from fusion.settings.numa import VmNuma

#: One or more numbers, a string such as ``"0-3,8"``, or ``"auto"``.
Numbers = int | str | Iterable[int]

#: Value of each option that leaves the decision to the host.
AUTO = "auto"
COUNT_OF_VCPUS = "use --vcpus to set the number of vCPUs"


def binding(
    numa: Numbers | None, pin_cpus: Numbers | None, cpus: str | None, virtual_nodes: Numbers | None
) -> VmNuma:
    """Return the values of the options; what is not given is left to the host.

    ``cpus`` is the other name of ``pin_cpus`` in commands.
    """
    seen = _numbers(virtual_nodes, "--virtual-nodes", MOST_NODES + 1)
    if len(seen) > 1 or seen == (0,):
        raise InvalidInput(
            f"--virtual-nodes: {virtual_nodes!r} is not a number of nodes, such as 2"
        )
    if None not in (pin_cpus, cpus):
        raise InvalidInput("--pin-cpus, --cpus: these are the same option; use only --pin-cpus")
    option, pinned = ("--pin-cpus", pin_cpus) if cpus is None else ("--cpus", cpus)
    found = VmNuma(_numbers(numa, "--numa", MOST_NODES), _numbers(pinned, option, MOST_CPUS), *seen)
    if found.nodes and found.cpus:
        raise InvalidInput(
            f"--numa, {option}: use only one; pinning CPUs also pins their NUMA nodes"
        )
    return found


def _numbers(given: Numbers | None, option: str, most: int) -> tuple[int, ...]:
    if given is None:
        return ()
    if not isinstance(given, str):
        return tuple(sorted({values.whole(each, option, 0, most - 1) for each in several(given)}))
    if given.strip().lower() == AUTO:
        return ()
    try:
        return parse_numbers(given, most)
    except InvalidInput as error:
        hint = f"; {COUNT_OF_VCPUS}" if option == "--cpus" else ""
        raise InvalidInput(f"{option}: {error}{hint}") from None


def set_binding(
    spec: common.VmSpec,
    numa: Numbers | None,
    pin_cpus: Numbers | None,
    cpus: str | None,
    virtual_nodes: Numbers | None,
) -> list[str]:
    """Set what the options change, and return its fields; nodes replace CPUs, and vice versa."""
    found, fields = binding(numa, pin_cpus, cpus, virtual_nodes), []
    if any(each is not None for each in (numa, pin_cpus, cpus)):
        spec.numa.nodes.extend(found.nodes)
        spec.numa.cpus.extend(found.cpus)
        fields += ["numa.nodes", "numa.cpus"]
    if virtual_nodes is not None:
        spec.numa.virtual_nodes = found.virtual_nodes
        fields.append("numa.virtual_nodes")
    return fields
