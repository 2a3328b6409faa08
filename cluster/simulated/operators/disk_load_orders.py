"""Random changes of the disk loads of VMs, and of the loads and limits of volumes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.convert import disk_to_message
from cluster.rpc.v1 import common_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.volume_audit_pb2 import AuditVolumesQuery
from cluster.rpc.v1.volume_audit_pb2_grpc import VolumeAuditStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction
from fusion.settings.disk_loads import DISK_PROFILES, LIMITS, OPERATION_BYTES, DiskLoad, DiskRate

#: Lowest limit, and the load of boots. No limit may prolong a boot, since the time in which a run
#: has to settle follows from its file.
LEAST_IOPS = 16.0

#: Share of the changes that remove a load.
REMOVED_SHARE = 0.1

#: Kinds for runs that are about disk loads: mostly VMs that boot or move.
LOADS = {
    "set-disk": 30,
    "start": 40,
    "stop": 6,
    "force-stop": 20,
    "force-reboot": 6,
    "pause": 3,
    "resume": 5,
    "migrate": 20,
    "cancel": 3,
    "hibernate": 6,
    "wake": 10,
}


#: Kinds about volumes, with their weights in runs that ask for them.
LIMITING = {"limit-volume": 16, "load-volume": 10, "audit-volumes": 10}


class DiskLoadOrders:
    """Gives stopped VMs one of the packaged loads, and volumes of any VM loads and limits."""

    KINDS: ClassVar[Mapping[str, int]] = dict.fromkeys(("set-disk", *LIMITING), 0)

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        if action.kind == "audit-volumes":
            audit = VolumeAuditStub(self._network.channel(VRM))
            await audit.AuditVolumes(AuditVolumesQuery(), timeout=limit_s)
            return ()
        if action.kind in LIMITING:
            await self._change_volume(action, vm, limit_s)
            return ()
        values, profiles = common_pb2.VmSpec(), list(DISK_PROFILES.values())
        if action.weight > REMOVED_SHARE:
            load = profiles[int(action.amount * len(profiles))].load
            load = DiskLoad(load.works, DiskRate.of(LEAST_IOPS, load.boots.read_share))
            values.disk.CopyFrom(disk_to_message(load))
        order = vrm_pb2.ReconfigureVmOrder(
            request_id=action.request_id, vm=vm, spec=values, mask=FieldMask(paths=["disk"])
        )
        await VrmStub(self._network.channel(VRM)).ReconfigureVm(order, timeout=limit_s)
        return ()

    async def _change_volume(self, action: OperatorAction, vm: str, limit_s: float) -> None:
        stub = VolumesStub(self._network.channel(VRM))
        query = volumes_pb2.ListVolumesQuery(vm=vm, without_use=True)
        found = (await stub.ListVolumes(query, timeout=limit_s)).volumes
        if not found:
            return
        entry = found[int(action.amount * len(found))]
        volume = entry.id
        iops = LEAST_IOPS + 100.0 * action.weight
        removes = action.weight < REMOVED_SHARE
        if action.kind == "load-volume":
            load = None if removes else disk_to_message(DiskLoad(DiskRate.of(iops, action.amount)))
            loading = volumes_pb2.LoadVolumeOrder(
                request_id=action.request_id, volume=volume, disk=load
            )
            await stub.LoadVolume(loading, timeout=limit_s)
            return
        order = volumes_pb2.LimitVolumeOrder(request_id=action.request_id, volume=volume)
        if not removes:
            iops = max(iops, entry.disk.boots.iops)
            name = LIMITS[int(1000 * action.amount) % len(LIMITS)]
            setattr(order.qos, name, iops * (1 if name.endswith("iops") else OPERATION_BYTES))
        await stub.LimitVolume(order, timeout=limit_s)
