"""The text of the datacenter after a move, and the files with its recorded loads."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from cluster.files.datacenter.designs.trees import Tree
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.yaml_text import flow
from fusion.spec import Trace

#: Name of the file, and of the folder beside it that has the recorded loads.
FILE_NAME, TRACES_FOLDER = "after.yaml", "after-traces"

_HEADING = "# The datacenter after the move planned by 'fusion study --into'."

#: Mappings that have lists of entries, and get a line for each of their keys.
_SECTIONS = ("storage", "networks", "unknown", "faults", "failure_rates")


class AfterFile(NamedTuple):
    """Tree of a file that needs no other, except for those of its ``traces``."""

    tree: Tree
    traces: Mapping[str, Trace]

    def texts(self) -> Iterator[tuple[str, str]]:
        """Yield the path and the text of each file."""
        for path, trace in self.traces.items():
            yield path, "".join(f"{flow(sample)}\n" for sample in trace.samples)
        yield FILE_NAME, "\n".join([_HEADING, *_lines(self.tree), ""])


def _lines(tree: Tree) -> Iterator[str]:
    order = {key: row for row, key in enumerate(DatacenterFile.key_names())}
    for key in sorted(tree, key=lambda key: order.get(key, 0)):
        value = tree[key]
        if key in _SECTIONS and value:
            yield f"{key}:"
            yield from (f"  {line}" for pair in value.items() for line in _pair(*pair))
        else:
            yield from _pair(key, value)


def _pair(key: str, value: object) -> Iterator[str]:
    if isinstance(value, list) and value and isinstance(value[0], dict):
        yield f"{key}:"
        yield from (f"  - {flow(each)}" for each in value)
    else:
        yield f"{key}: {flow(value)}"
