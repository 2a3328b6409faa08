"""Options that bind VMs to NUMA nodes or physical CPUs, and the nodes that guests see."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.cli.terminal import output
from cluster.rpc.v1 import common_pb2 as common
from fusion.errors import InvalidInput
from fusion.hosts.numa.rules import MOST_CPUS, MOST_NODES, parse_numbers
from fusion.hosts.numa.spec import VmNuma

#: Value of each option that leaves the decision to the host.
AUTO = "auto"
COUNT_OF_VCPUS = "the number of vCPUs is --vcpus"

NumaNodes = Annotated[
    str | None,
    typer.Option(
        "--numa", metavar="NODES", help="NUMA nodes of its host, such as 0 or 0,1; or auto."
    ),
]
PinCpus = Annotated[
    str | None,
    typer.Option(
        "--pin-cpus",
        metavar="CPUS",
        help="Physical processors of its host for its vCPUs, such as 0-3,8; or auto.",
    ),
]
#: Named like Docker's number of processors, for which it is often taken.
Cpus = Annotated[
    str | None,
    typer.Option(
        "--cpus", metavar="CPUS", help="The same as --pin-cpus; the number of vCPUs is --vcpus."
    ),
]
VirtualNodes = Annotated[
    str | None,
    typer.Option(
        "--virtual-nodes",
        metavar="N",
        help="NUMA nodes that its guest sees, from its next start; or auto.",
    ),
]


def binding(
    numa: str | None, pin_cpus: str | None, cpus: str | None, virtual_nodes: str | None
) -> VmNuma:
    """Return the values of the options; what is not given is left to the host."""
    seen = _numbers(virtual_nodes, "--virtual-nodes", MOST_NODES + 1)
    if len(seen) > 1 or seen == (0,):
        raise InvalidInput(f"--virtual-nodes: {virtual_nodes!r} is no number of nodes; write 2")
    if None not in (pin_cpus, cpus):
        raise InvalidInput("--pin-cpus, --cpus: both mean the same; give only --pin-cpus")
    option, pinned = ("--pin-cpus", pin_cpus) if cpus is None else ("--cpus", cpus)
    found = VmNuma(_numbers(numa, "--numa", MOST_NODES), _numbers(pinned, option, MOST_CPUS), *seen)
    if found.nodes and found.cpus:
        raise InvalidInput(
            f"--numa, {option}: give only one; a VM on certain CPUs is on their nodes"
        )
    if cpus is not None and found.cpus:
        _explain_cpus(cpus, len(found.cpus))
    return found


def _explain_cpus(cpus: str, count: int) -> None:
    """Print the effect of ``--cpus``, which looks like a number of vCPUs."""
    wish = f"for {cpus} vCPUs, give '--vcpus {cpus}'" if count == 1 else COUNT_OF_VCPUS
    output.note(
        f"--cpus pins vCPUs to physical processor{'s' * (count > 1)} {cpus} of their host; {wish}"
    )


def _numbers(text: str | None, option: str, most: int) -> tuple[int, ...]:
    if text is None or text.strip().lower() == AUTO:
        return ()
    try:
        return parse_numbers(text, most)
    except InvalidInput as error:
        hint = f"; {COUNT_OF_VCPUS}" if option == "--cpus" else ""
        raise InvalidInput(f"{option}: {error}{hint}") from None


def set_binding(
    values: common.VmSpec,
    found: VmNuma,
    numa: str | None,
    pinned: str | None,
    virtual_nodes: str | None,
) -> list[str]:
    """Set what the options change, and return its fields; nodes replace CPUs, and vice versa."""
    fields = []
    if numa is not None or pinned is not None:
        values.numa.nodes.extend(found.nodes)
        values.numa.cpus.extend(found.cpus)
        fields += ["numa.nodes", "numa.cpus"]
    if virtual_nodes is not None:
        values.numa.virtual_nodes = found.virtual_nodes
        fields.append("numa.virtual_nodes")
    return fields
