"""Snapshots of VMs in the JSON of FusionCompute."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from cluster.frontends.identities import Urns, uuid_of
from cluster.frontends.rest.views.storage_types import StorageTypes
from cluster.frontends.rest.views.vms import volume_id_of
from cluster.rpc.v1 import snapshots_pb2, vrm_pb2
from fusion.units import MIB

STATUS = {
    snapshots_pb2.SNAPSHOT_STATE_CREATING: "creating",
    snapshots_pb2.SNAPSHOT_STATE_READY: "ready",
    snapshots_pb2.SNAPSHOT_STATE_RESTORING: "resuming",
    snapshots_pb2.SNAPSHOT_STATE_DELETING: "deleting",
}

Date = Callable[[float], str | None]


def snapshot_tree(
    urns: Urns,
    vm: str,
    snapshots: Sequence[snapshots_pb2.VmSnapshot],
    texts: Mapping[str, dict[str, str]],
    date: Date,
) -> dict[str, Any]:
    """Return the snapshots of a VM as trees, each below the one from which the VM had come.

    ``texts`` has what clients wrote about them, by number.
    """
    views: dict[int, dict[str, Any]] = {
        each.number: _brief(urns, vm, each, date) | texts.get(str(each.number), {})
        for each in snapshots
    }
    roots: list[dict[str, Any]] = []
    for each in snapshots:
        view, parent = views[each.number], views.get(each.parent)
        (roots if parent is None else parent["childSnapshots"]).append(view)
    current = next((each for each in snapshots if each.current), None)
    shown: dict[str, Any] | None = None
    if current is not None:
        shown = views[current.number] | {"childSnapshots": []}
    return {"currentSnapshot": shown, "rootSnapshots": roots}


def _brief(urns: Urns, vm: str, one: snapshots_pb2.VmSnapshot, date: Date) -> dict[str, Any]:
    return {
        **urns.both("vms", vm, "snapshots", str(one.number)),
        "name": one.name,
        "description": "",
        "createTime": date(one.taken_s),
        "type": "normal",
        "status": STATUS.get(one.state, "unknown"),
        "childSnapshots": [],
    }


def snapshot_view(
    urns: Urns, types: StorageTypes, vm: vrm_pb2.Vm, one: snapshots_pb2.VmSnapshot, date: Date
) -> dict[str, Any]:
    """Return a snapshot with the volumes that it has: those attached before it was taken."""
    brief = _brief(urns, vm.id, one, date)
    volumes = [
        (urns.both("volumes", volume_id_of(vm.id, place, volume)), volume)
        for place, volume in enumerate(vm.spec.volumes)
        if volume.attachment < one.number
    ]
    return brief | {
        "volsnapshots": [
            {
                "volumeUrn": urn["urn"],
                "volumeUri": urn["uri"],
                "snapUuid": uuid_of(f"{brief['urn']}:{urn['urn']}", {}),
                "storageType": types.of(volume.array),
                "datastoreUrn": urns.of("datastores", volume.datastore),
            }
            for urn, volume in volumes
        ],
        "coreNum": vm.spec.vcpus,
        "memorySize": vm.spec.memory_bytes // MIB if one.memory else 0,
        "snapProvisionSize": one.stored_bytes // MIB,
        "volumeSizeSum": sum(volume.size_bytes for _, volume in volumes) // MIB,
        "includingMemorySnapshot": one.memory,
        "params": {},
    }
