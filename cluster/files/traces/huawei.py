"""Trace of Huawei Cloud's region East-1: creations and deletions of VMs, without their loads.

The set is by Sheng et al., "VMAgent", IJCAI 2022 (CC BY-NC).
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from cluster.files import tables
from cluster.files.traces.selection import Selection
from cluster.files.traces.trace_set import TracedVm, TraceSet
from fusion.errors import InvalidInput
from fusion.units import GIB

COLUMNS = ("vmid", "cpu", "memory", "time", "type")
CREATION, DELETION = 0, 1

#: The trace has no intervals; its times are whole seconds.
INTERVAL_S = 1.0


def recognises(names: Sequence[str]) -> bool:
    """Return whether a header with ``names`` has all columns."""
    return set(COLUMNS) <= set(names)


def read(path: Path, source: str, selection: Selection, encoding: str | None) -> TraceSet:
    """Return the VMs of ``selection``. Raises ``InvalidInput`` with the source, line and column."""
    header = tables.find_header(path, recognises, encoding)
    if header is None:
        raise InvalidInput(
            f"{source} is missing the columns {','.join(COLUMNS)} in its first lines"
        )
    columns = [header.names.index(name) for name in COLUMNS]
    vms: list[TracedVm] = []
    place_of: dict[str, int] = {}  # of the VMs that are there
    last_s = 0.0
    for line, row in tables.rows(path, source, header):
        cpu, memory, at_s, kind = (
            tables.cell_number(row, column, source, line, header) for column in columns[1:]
        )
        name = row[columns[0]].strip()
        place = tables.place_of(source, line, header, columns[3])
        for size, column in ((cpu, columns[1]), (memory, columns[2])):
            if not size > 0:
                at = tables.place_of(source, line, header, column)
                raise InvalidInput(f"{at}: a VM needs both CPUs and memory")
        if not at_s >= last_s:
            raise InvalidInput(f"{place}: time goes backwards; sort the rows by time")
        last_s = at_s
        if kind == CREATION:
            if name in place_of:
                raise InvalidInput(f"{place}: VM {name} is created again before it is deleted")
            place_of[name] = len(vms)
            vms.append(_vm(name, cpu, memory, at_s, source))
        elif kind == DELETION:
            # A VM without a creation was there before the trace began.
            if name not in place_of:
                vms.append(_vm(name, cpu, memory, 0.0, source))
            created = place_of.pop(name, len(vms) - 1)
            end_s = max(at_s, vms[created].created_s + INTERVAL_S)
            vms[created] = replace(vms[created], deleted_s=end_s)
        else:
            place = tables.place_of(source, line, header, columns[4])
            raise InvalidInput(f"{place}: {kind:g} is neither {CREATION} nor {DELETION}")
    wanted = [vm for vm in vms if selection.has(vm.created_s, vm.deleted_s)]
    return TraceSet(tuple(wanted[: selection.count]), INTERVAL_S)


def _vm(name: str, cpu: float, memory: float, at_s: float, source: str) -> TracedVm:
    return TracedVm(
        name=name,
        vcpus=math.ceil(cpu),
        memory_bytes=round(memory * GIB),
        created_s=at_s,
        source=source,
    )
