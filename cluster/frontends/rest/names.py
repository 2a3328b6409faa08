"""Names of new objects, since several can have one name in FusionCompute, but not here."""

from __future__ import annotations

from collections.abc import Awaitable, Callable

import grpc

from cluster.frontends.rest.call import Call
from cluster.frontends.rest.labels import emulator_name, label_messages, labels_of, name_label
from cluster.frontends.rest.vm_config import with_possible_addresses
from cluster.rpc.v1 import common_pb2, vrm_pb2

#: Reasons of the VRM to refuse a new object, among them that its name is taken.
_REFUSALS = (grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.ALREADY_EXISTS)


async def with_free_name[Reply](
    call: Call,
    shown: str,
    order: Callable[[str], Awaitable[Reply]],
    is_taken: Callable[[str], Awaitable[bool]],
    *,
    in_any_script: bool = False,
) -> Reply:
    """Order an object that clients call ``shown``, under a name that no other object has."""
    name = emulator_name(shown, in_any_script=in_any_script)
    while True:
        try:
            return await order(name)
        except grpc.aio.AioRpcError as failure:
            if failure.code() not in _REFUSALS:
                raise
            # A clone that gets a real program is refused a name beyond ASCII, even a free one.
            if name.isascii() and not await is_taken(name):
                raise
        name = emulator_name(shown, mark=call.request_id())


async def has_vm(call: Call, name: str) -> bool:
    try:
        await call.ask(call.vrm.ListVms, vrm_pb2.ListVmsQuery(vms=[name], without_use=True))
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.NOT_FOUND:
            return False
        raise
    return True


def label_name(spec: common_pb2.VmSpec, shown: str, name: str) -> None:
    """Give a VM with this ``name`` the label with the ``shown`` one, if they differ."""
    labels = labels_of(spec) | name_label(shown, name)
    del spec.labels[:]
    spec.labels.extend(label_messages(labels))


async def create_named(call: Call, shown: str, request: vrm_pb2.CreateVmRequest) -> vrm_pb2.Task:
    """Create a VM that clients call ``shown``."""

    async def order(name: str) -> vrm_pb2.Task:
        request.spec.name = name
        label_name(request.spec, shown, name)
        return await with_possible_addresses(
            request.spec.vnics, lambda: call.ask(call.vrm.CreateVm, request)
        )

    return await with_free_name(
        call, shown, order, lambda name: has_vm(call, name), in_any_script=True
    )
