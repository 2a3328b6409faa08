"""Client for clones: requests to storage arrays."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.roles.vrm.agents.array_client import ArrayCalls
from cluster.roles.vrm.clones.orders import MADE, SEALED, CloneOrder
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.snapshot_log import VmSnapshot
from cluster.rpc.v1 import images_pb2, images_pb2_grpc
from cluster.runtime.network import Network


class CloneArrays(ArrayCalls[images_pb2_grpc.SnapshotsStub]):
    """Requests about clones."""

    def __init__(self, network: Network, *, limit_s: float) -> None:
        super().__init__(network, images_pb2_grpc.SnapshotsStub, limit_s)

    async def clone(
        self, array: str, image: VmSnapshot, order: CloneOrder, clones: Sequence[Vm], limit_s: float
    ) -> None:
        """Make the volumes that ``clones`` get from the image on ``array``, for all or none."""
        spec = clones[0].spec
        volumes = [index for index, volume in spec.indexed_volumes() if volume.array == array]
        memory = order.memory and array == spec.arrays[0]  # its home array has it
        request = images_pb2.CloneVolumesRequest(
            vm_number=[vm.number for vm in clones],
            epoch=[MADE] * len(clones),
            image_epoch=[SEALED] * len(clones) if memory else [],
            source=image.vm.number,
            snapshot=image.number,
            volumes=volumes[:1] if order.links_one else volumes,
            datastore=order.datastore,
            linked=order.linked,
            without_data=order.is_test,
        )
        await self._call(array, lambda stub: stub.CloneVolumes, request, limit_s)

    async def change_image(self, vm: Vm, epoch: int, image: VmSnapshot) -> None:
        """Let the first disk of a linked clone read ``image``, if the clone has ``epoch``."""
        array, (first, _) = vm.spec.arrays[0], vm.spec.indexed_volumes()[0]
        request = images_pb2.ChangeImageRequest(
            vm_number=vm.number,
            epoch=epoch,
            source=image.vm.number,
            snapshot=image.number,
            volumes=[first],
        )
        await self._call(array, lambda stub: stub.ChangeImage, request)
