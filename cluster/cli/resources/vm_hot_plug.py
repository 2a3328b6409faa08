"""``vm attach`` and ``vm detach``: network cards and GPUs of VMs."""

from __future__ import annotations

import uuid
from collections.abc import Awaitable, Callable
from typing import Annotated, Any

import typer
from google.protobuf.message import Message

from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vm_size import AtRestart
from cluster.cli.resources.vms import Vms, submit_orders
from cluster.cli.terminal.options import percentage
from cluster.cli.terminal.submission import Send, SubmitOptions, submits_tasks
from cluster.rpc.enumerations import VNIC_KINDS
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import devices_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.devices_pb2_grpc import DevicesStub
from fusion.errors import InvalidInput
from fusion.hosts.devices.cards import VnicKind

vm_hot_plug = typer.Typer()

#: Returns the method for an order and its message, from the VM and the request id.
_Order = Callable[[DevicesStub, str, str], tuple[Callable[..., Awaitable[vrm.Task]], Message]]


@vm_hot_plug.command("attach")
@submits_tasks
def attach_devices(
    names: Vms,
    *,
    options: SubmitOptions,
    nic: Annotated[
        str | None, typer.Option("--nic", metavar="NETWORK", help="Network of a new network card.")
    ] = None,
    port_group: Annotated[
        str, typer.Option(metavar="NAME", help="Port group of the card, on a distributed switch.")
    ] = "",
    address: Annotated[
        str, typer.Option(metavar="IP", help="Address of the card; default: a free one.")
    ] = "",
    kind: Annotated[VnicKind, typer.Option(help="Kind of the card.")] = VnicKind.VIRTIO,
    gpu: Annotated[
        str | None, typer.Option("--gpu", metavar="MODEL", help="GPU, at the next restart.")
    ] = None,
    shared: Annotated[bool, typer.Option("--shared", help="Share the GPU with other VMs.")] = False,
    gpu_load: Annotated[
        float,
        typer.Option(
            parser=percentage,
            metavar="P",
            help="Part of a shared GPU that the guest uses under full load, in per cent.",
        ),
    ] = 50.0,
    at_restart: AtRestart = False,
) -> None:
    """Attach a network card or a GPU to VMs.

    What a running guest does not accept is attached at its next restart, and the output says so.
    """
    wants_nic = nic is not None or bool(port_group)
    _check_one(wants_nic, gpu)
    if wants_nic:
        card = common.Vnic(
            network=nic or "", kind=VNIC_KINDS[kind], port_group=port_group, address=address
        )

        def order(stub: DevicesStub, vm: str, key: str) -> tuple[Any, Message]:
            return stub.AttachNic, pb.AttachNicOrder(
                request_id=key, vm=vm, nic=card, at_restart=at_restart
            )
    else:

        def order(stub: DevicesStub, vm: str, key: str) -> tuple[Any, Message]:
            return stub.AttachGpu, pb.AttachGpuOrder(
                request_id=key, vm=vm, gpu=gpu or "", shared=shared, percent=gpu_load
            )

    _submit(names, order, options)


@vm_hot_plug.command("detach")
@submits_tasks
def detach_devices(
    names: Vms,
    *,
    options: SubmitOptions,
    nic: Annotated[
        str | None,
        typer.Option(
            "--nic", metavar="NAME", help="Port of the card, such as web.1, or its network."
        ),
    ] = None,
    gpu: Annotated[bool, typer.Option("--gpu", help="The GPU, at the next restart.")] = False,
    at_restart: AtRestart = False,
) -> None:
    """Detach a network card or the GPU from VMs."""
    _check_one(nic is not None, gpu or None)

    def order(stub: DevicesStub, vm: str, key: str) -> tuple[Any, Message]:
        if nic is None:
            return stub.DetachGpu, pb.DetachGpuOrder(request_id=key, vm=vm)
        return stub.DetachNic, pb.DetachNicOrder(
            request_id=key, vm=vm, nic=nic, at_restart=at_restart
        )

    _submit(names, order, options)


def _check_one(nic: bool, gpu: object) -> None:
    if nic == (gpu is not None):
        raise InvalidInput("give either --nic or --gpu, for example --nic production")


def _submit(names: list[str], order: _Order, options: SubmitOptions) -> None:
    def sender(client: RemoteConnection) -> Send:
        stub = DevicesStub(client.channel)
        return lambda vm: client.call(*order(stub, vm, uuid.uuid4().hex))

    submit_orders(names, sender, "changed", options)
