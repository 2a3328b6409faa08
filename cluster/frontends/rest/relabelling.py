"""Changes of the labels of a VM."""

from __future__ import annotations

from collections.abc import Mapping

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.rest.call import Call
from cluster.frontends.rest.labels import label_messages, labels_of
from cluster.rpc.v1 import common_pb2, vrm_pb2


async def relabel(call: Call, vm: vrm_pb2.Vm, changed: Mapping[str, str]) -> vrm_pb2.Task:
    """Change labels of a VM; those that become empty are removed."""
    order = vrm_pb2.ReconfigureVmOrder(
        request_id=call.request_id(),
        vm=vm.id,
        spec=common_pb2.VmSpec(labels=label_messages({**labels_of(vm.spec), **changed})),
        mask=FieldMask(paths=["labels"]),
    )
    return await call.ask(call.vrm.ReconfigureVm, order)
