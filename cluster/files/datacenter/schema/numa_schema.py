"""Schema of the NUMA settings of VMs."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import Before, Limits, Parsed
from cluster.files.datacenter.schema.values import Whole
from fusion.errors import InvalidInput
from fusion.hosts.numa.rules import MOST_CPUS, MOST_NODES, parse_numbers

_Numbers = int | str | list[int | str]


def _numbers(value: object, most: int) -> tuple[int, ...]:
    parts = value if isinstance(value, list) else [value]
    if not parts or any(
        isinstance(part, bool) or not isinstance(part, int | str) for part in parts
    ):
        raise InvalidInput(f"{shown(value)} is not a list of numbers; for example, 0-3,8")
    return parse_numbers(",".join(map(str, parts)), most)


def _nodes(value: object) -> tuple[int, ...]:
    return _numbers(value, MOST_NODES)


def _cpus(value: object) -> tuple[int, ...]:
    return _numbers(value, MOST_CPUS)


def _binding(value: object) -> object:
    """Return ``value`` as a mapping; anything else stands for nodes."""
    if value is None or value == "auto":
        return {}
    return value if isinstance(value, dict) else {"nodes": value}


class Numa(Entry):
    nodes: Annotated[tuple[int, ...], Parsed(_nodes, _Numbers)] = ()
    """Host NUMA nodes to bind the VM to, such as `0` or `0-1`."""
    cpus: Annotated[tuple[int, ...], Parsed(_cpus, _Numbers)] = ()
    """Physical CPUs to bind the VM to, such as `0-3,8`."""
    virtual_nodes: Annotated[Whole, Limits(1, MOST_NODES)] | None = None
    """Number of NUMA nodes that the guest sees. Default: chosen automatically."""


NumaOrNodes = Annotated[Numa, Before(_binding, _Numbers | None)]
