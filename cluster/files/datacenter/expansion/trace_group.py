"""VMs of a group that have their loads, and perhaps their sizes and lifetimes, from traces."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

from cluster.files.datacenter.expansion.group_parts import Span
from cluster.files.datacenter.schema.vm_schema import Flavour, VmGroup
from cluster.files.traces.trace_set import TraceSet, workload_of
from fusion.errors import InvalidInput
from fusion.spec import Workload

#: Required keys of a size, with examples.
_SIZE_KEYS = {"vcpus": "vcpus: 2", "memory": "memory: 4GiB"}


@dataclass(frozen=True, slots=True)
class GroupTraces:
    """Loads of the VMs of a group, one for all or one for each.

    ``sizes`` are those in the trace, as vCPUs, MHz and bytes, and 0 for what it does not have;
    empty if it has none. The times of creation and deletion are one for all or one for each.
    """

    workloads: Sequence[Workload] = ()
    sizes: Sequence[tuple[int, float, int]] = ()
    created_s: Sequence[float] = (0.0,)
    deleted_s: Sequence[float] = (math.inf,)
    notes: Sequence[str] = ()

    def part(self, span: Span) -> GroupTraces:
        """Return the traces of some VMs. Only the first part has the notes."""

        def own[Value](values: Sequence[Value]) -> Sequence[Value]:
            return values[span.start : span.indices.stop] if len(values) > 1 else values

        return GroupTraces(
            workloads=own(self.workloads),
            sizes=own(self.sizes),
            created_s=own(self.created_s),
            deleted_s=own(self.deleted_s),
            notes=() if span.start else self.notes,
        )


def from_set(found: TraceSet, percent: float) -> GroupTraces:
    """Return the loads, sizes and lifetimes of ``found``. VMs without a load have ``percent``."""
    sizes = [(vm.vcpus, vm.mhz, vm.memory_bytes) for vm in found.vms]
    return GroupTraces(
        workloads=[workload_of(vm, found.interval_s, percent) for vm in found.vms],
        sizes=sizes if any(map(any, sizes)) else (),
        created_s=[vm.created_s for vm in found.vms],
        deleted_s=[vm.deleted_s for vm in found.vms],
        notes=found.notes,
    )


class MissingSize(InvalidInput):
    """Neither a group nor its trace has these keys of the size of a VM."""

    def __init__(self, keys: Sequence[str]) -> None:
        examples = " and ".join(_SIZE_KEYS[key] for key in keys)
        super().__init__(f"missing, and the trace doesn't provide it; add {examples}")
        self.keys = keys


def sizes_of(traces: GroupTraces, group: VmGroup) -> list[Flavour]:
    """Return the size of each VM; what ``group`` has replaces what the trace has.

    Raises ``MissingSize`` if both lack the vCPUs or the memory. An unknown clock speed is 0.
    """
    flavours: dict[tuple[float, ...], Flavour] = {}
    found = []
    for vcpus, mhz, memory in traces.sizes:
        size = (group.vcpus or vcpus, group.mhz or mhz, group.memory or memory)
        if size not in flavours:
            lacking = [key for key, value in zip(_SIZE_KEYS, size[::2], strict=True) if not value]
            if lacking:
                raise MissingSize(lacking)
            flavours[size] = Flavour(vcpus=size[0], mhz=size[1], memory=size[2])
        found.append(flavours[size])
    return found
