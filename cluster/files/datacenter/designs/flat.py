"""A checked datacenter file as one tree, in which no value depends on the hosts or on a base."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Protocol

from cluster.files.datacenter.content import FileContent
from cluster.files.datacenter.designs.trees import Placed, placed
from cluster.files.datacenter.expansion.expansion import spread_phase_s
from cluster.files.datacenter.expansion.plan import HostPlan, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import volumes
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.storage_schema import DEFAULT_VOLUME_BYTES
from cluster.files.datacenter.schema.vm_schema import Flavour
from cluster.files.datacenter.schema.workload_schema import SineLoad, TraceLoad, TracesLoad
from cluster.files.datacenter.workload_trees import HeldTraces, workload_tree
from cluster.files.yaml_text import size
from fusion.storage.local_volumes import entry_of


class Checked(Protocol):
    """A file without mistakes, as the loader returns it."""

    @property
    def file(self) -> DatacenterFile: ...
    @property
    def hosts(self) -> Sequence[HostPlan]: ...
    @property
    def vms(self) -> VmPlans: ...
    @property
    def content(self) -> FileContent: ...


@dataclass(frozen=True, slots=True)
class VmEntry:
    """Entry of ``vms`` with the members of ``plan`` that have these ``indices``."""

    values: Placed
    plan: VmPlan
    indices: range

    @property
    def names(self) -> list[str]:
        return self.plan.names[self.indices.start : self.indices.stop]

    def put_volumes(self, datastores: Sequence[str]) -> None:
        """Put each volume on its one of ``datastores``."""
        written = self.values.get("volumes") or [{"size": size(DEFAULT_VOLUME_BYTES)}]
        for volume, datastore in zip(written, datastores, strict=True):
            volume["datastore"] = datastore
        self.values["volumes"] = written


class FlatFile:
    """Copy of the merged tree of ``checked``, to be changed.

    Its VMs are in ``vms``, and get into the tree with ``finished``. If it is to ``stand_alone``,
    they refer to no flavour, and their recorded loads are among the ``traces``.
    """

    def __init__(self, checked: Checked, traces: HeldTraces, *, stand_alone: bool = False) -> None:
        self.checked, self.file = checked, checked.file
        self.stands_alone = stand_alone
        self.tree: Placed = placed(checked.content.tree)
        self._traces = traces
        for values, plan in zip(self.tree["hosts"], checked.hosts, strict=True):
            _flatten_hosts(values, plan)
        written = zip(self.tree.get("vms") or (), checked.vms, strict=True)
        self.vms = [entry for values, plan in written for entry in self._vm_entries(values, plan)]
        self.tree.setdefault("clusters", [{"name": each.name} for each in self.file.clusters])
        if stand_alone:
            self.tree.pop("flavours", None)

    def finished(self) -> Placed:
        """Return the tree with the present ``vms``."""
        self.tree["vms"] = [entry.values for entry in self.vms]
        return self.tree

    @cached_property
    def datastores(self) -> list[str]:
        """Datastores as volumes name them: the local ones of all hosts share a name."""
        storage = self.file.storage
        names = [store.name for array in storage.arrays for store in array.datastores]
        names += [pool.name for pool in storage.pools]
        return [*names, *dict.fromkeys(each.name for each in storage.local)]

    def datastores_of(self, entry: VmEntry) -> list[str]:
        """Return the one of ``datastores`` that has each volume of these VMs."""
        plan = entry.plan
        host = plan.disk_hosts[entry.indices.start] if plan.disk_hosts else ""
        found = volumes(plan.group.volumes, self.file.storage, host)
        return [entry_of(volume.datastore, volume.host) for volume in found]

    def keep_speeds(self) -> None:
        """Write the vCPU speeds that hosts have supplied, so that demands stay on other hosts."""
        for entry in self.vms:
            if entry.plan.assumed_mhz:
                entry.values["mhz"] = _number(entry.plan.size_of(entry.indices.start).mhz)

    def divided(self, entry: VmEntry) -> Iterator[VmEntry]:
        """Yield an entry for each of the VMs of ``entry``."""
        if len(entry.indices) == 1:
            yield self._named(entry)
            return
        hosts = entry.values.pop("initial_host", None)
        for row, index in enumerate(entry.indices):
            values = placed(entry.values, entry.values.place)
            if hosts:
                values["initial_host"] = hosts[row % len(hosts)]
            single = VmEntry(values, entry.plan, range(index, index + 1))
            self._write_size(single)
            self._write_load(single)
            yield self._named(single)

    def _named(self, single: VmEntry) -> VmEntry:
        """Return an entry of one VM with its name. Files above it may match its group pattern."""
        values = single.values
        values.members = single.names
        if self.stands_alone:
            values["name"] = single.names[0]
            values.pop("count", None)
            values.pop("first", None)
        else:
            values |= {"first": single.plan.group.first + single.indices.start, "count": 1}
        return single

    def _vm_entries(self, values: Placed, plan: VmPlan) -> Iterator[VmEntry]:
        entry = VmEntry(values, plan, range(len(plan.names)))
        values.members = plan.names
        if hosts := plan.group.initial_host or plan.disk_hosts:
            values["initial_host"] = list(hosts)
        if isinstance(plan.group.workload, TracesLoad):
            values["count"] = len(plan.names)
        must_be_divided = self._differ(plan)
        if len(plan.names) == 1 and must_be_divided:
            self._write_size(entry)
            self._write_load(entry)
        elif self.stands_alone and not must_be_divided:
            self._write_size(entry)
            if isinstance(plan.group.workload, TraceLoad):
                self._write_load(entry)
        yield from self.divided(entry) if must_be_divided else [entry]

    def _differ(self, plan: VmPlan) -> bool:
        """Return whether the VMs have values that their entry alone would not give them."""
        load = plan.group.workload
        has_traces = isinstance(load, TracesLoad)
        has_flavours = plan.group.flavours is not None
        if self.stands_alone and (has_traces or has_flavours):
            return True
        if plan.part is not None:  # these values depend on the position in the whole group
            has_phases = isinstance(load, SineLoad) and load.phase == "spread"
            if has_traces or has_flavours or has_phases:
                return True
        return bool(plan.assumed_mhz) and len({it.mhz for _, it in plan.sizes}) > 1

    def _write_size(self, entry: VmEntry) -> None:
        values, group = entry.values, entry.plan.group
        has_own_size = group.vcpus is not None and group.memory is not None
        if has_own_size and not isinstance(group.workload, TracesLoad):
            return
        own: Flavour = entry.plan.size_of(entry.indices.start)
        values.pop("flavour", None)
        values.pop("flavours", None)
        values |= {"vcpus": own.vcpus, "mhz": _number(own.mhz), "memory": size(own.memory)}

    def _write_load(self, entry: VmEntry) -> None:
        """Write the load and the lifetime of the first VM of ``entry`` as its own."""
        plan, index, values = entry.plan, entry.indices.start, entry.values
        load = plan.group.workload
        if isinstance(load, SineLoad) and load.phase == "spread":
            span = plan.span_of("workload")
            values["workload"]["phase"] = spread_phase_s(load, span.start + index, span.total)
        elif isinstance(load, TracesLoad) or (isinstance(load, TraceLoad) and self.stands_alone):
            trace = plan.traces[index % len(plan.traces)]
            values["workload"] = workload_tree(trace, self._traces)
            if plan.assumed_peak:
                values["workload"]["assumed_peak"] = plan.assumed_peak
            if created_s := plan.created_s[index % len(plan.created_s)]:
                values["created_at"] = created_s
            if math.isfinite(deleted_s := plan.deleted_s[index % len(plan.deleted_s)]):
                values["deleted_at"] = deleted_s


def _flatten_hosts(values: Placed, plan: HostPlan) -> None:
    values.members = plan.names
    group = plan.group
    # A part of a group takes these lists from another position on.
    if isinstance(values.get("mhz"), list):
        values["mhz"] = [_number(mhz) for mhz in group.mhz]
    if isinstance(values.get("power"), list) and isinstance(values["power"][0], list):
        values["power"] = [list(curve) for curve in group.power]


def _number(value: float) -> float:
    return int(value) if float(value).is_integer() else value
