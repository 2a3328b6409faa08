"""Sentences on unknown facts: one for each kind, however many parts it applies to."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from fusion.base.names import format_names, some_of
from fusion.settings.unknowns import Unknown, UnknownKind
from fusion.units import format_count, format_size

#: A sentence has as many names as fit on a line, and at least one.
_LINE = 80
_MOST_NAMES = 5

_SENTENCES = {
    UnknownKind.RACK: "rack unknown: {hosts} assumed to be in one rack",
    UnknownKind.ARRAY: "array unknown, datastores assumed to be on one array: {names}",
    UnknownKind.TYPE: "datastore type unknown, assumed to survive host failures: {names}",
    UnknownKind.VSAN: "datastore type unknown, assumed to be a vSAN: {names}",
    UnknownKind.REPLICATION: "ZFS replication unknown, assumed to be off for VMs on {names}",
    UnknownKind.NOT_MODELLED: "not modelled for datastore {names}: {details}",
    UnknownKind.OTHER_CLUSTERS: "clusters that weren't imported may also fail: {names}",
    UnknownKind.CLUSTER_VMS: "imported without VMs, only for its shared pool: cluster {names}",
    UnknownKind.SHARED_DATASTORES: "shared with clusters that weren't imported: {names}",
    UnknownKind.SHARED_VCENTER: "vCenter also manages clusters that weren't imported: {names}",
    UnknownKind.SHARED_SERVICES: "clusters that weren't imported may contain peers of {names}",
    UnknownKind.DATASTORE: "datastore unknown, disks assumed on {details}: {names}",
    UnknownKind.CAPACITY: "datastore size unknown, assumed to be ample: {names}",
    UnknownKind.COPIES: "number of copies unknown, assumed to be {details}: {names}",
    UnknownKind.PREFERRED_HOST: "preferred vSAN host unknown, assumed to be {names}",
    UnknownKind.HA: "HA settings unknown, assumed to be enabled in cluster {names}",
    UnknownKind.NO_HA: "HA settings unknown, assumed to be disabled in cluster {names}",
    UnknownKind.STORAGE_FAULT: "unknown storage_fault, VMs assumed to wait in cluster {names}",
    UnknownKind.MANAGER: "management VM unknown, assumed not to be {names}",
    UnknownKind.QDEVICE: "QDevice unknown, assumed to be absent in cluster {names}",
    UnknownKind.AUTOSTART: "unknown onboot setting, assumed off for {names}",
    UnknownKind.INITIAL_HOST: "actual host unknown, so the model chose one for {names}",
    UnknownKind.MHZ: "CPU speed unknown, assumed to be {details} on {hosts}",
    UnknownKind.MEMORY_USED: "VM memory usage unknown, estimated in cluster {names}",
    UnknownKind.HOST_MEMORY: "{memory} used on {hosts} isn't counted: no listed VM accounts for it",
    UnknownKind.MEASURED_DOM0: "measured dom0 memory on {hosts} may include cache",
    UnknownKind.STORAGE_MEMORY: "{details}; add it to dom0 to count it",
    UnknownKind.REPLICA_RULE: "HA rules unknown, assumed to keep {names} on hosts with a copy",
}


def unknown_sentences(unknowns: Iterable[Unknown]) -> list[str]:
    """Return a sentence without a full stop for each kind among ``unknowns``."""
    by_kind: dict[UnknownKind, list[Unknown]] = {kind: [] for kind in UnknownKind}
    for each in unknowns:
        by_kind[each.kind].append(each)
    return [_sentence(kind, own) for kind, own in by_kind.items() if own]


def _sentence(kind: UnknownKind, unknowns: Sequence[Unknown]) -> str:
    names = list(dict.fromkeys(each.name for each in unknowns))
    details = some_of(list(dict.fromkeys(each.detail for each in unknowns)))
    hosts = format_count(len(names), "host")
    memory = format_size(sum({each.name: each.memory_bytes for each in unknowns}.values()))
    choices = [
        _SENTENCES[kind].format(
            names=format_names(names, most), details=details, hosts=hosts, memory=memory
        )
        for most in range(_MOST_NAMES, 0, -1)
    ]
    return next((each for each in choices if len(each) <= _LINE), choices[-1])
