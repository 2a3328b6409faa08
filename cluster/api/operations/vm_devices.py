"""Network cards and GPUs that are attached to VMs, and detached from them."""

from __future__ import annotations

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.networks import read_network
from cluster.api.operations.quantities import percent
from cluster.rpc.enumerations import VNIC_KINDS
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import devices_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.devices_pb2_grpc import DevicesStub
from fusion.errors import InvalidInput, Refused
from fusion.networks.card_warnings import misses_port_group
from fusion.networks.switching.config import DEFAULT_GROUP
from fusion.settings.vnics import VnicKind
from fusion.spec import Vnic


def check_one_device(nic: bool, gpu: bool) -> None:
    """Raise ``InvalidInput`` unless an order is about either a network card or a GPU."""
    if nic == gpu:
        raise InvalidInput("specify either --nic or --gpu, for example --nic production")


async def attach_nic(
    connection: Connection,
    vm: str,
    network: str = "",
    *,
    port_group: str = "",
    address: str = "",
    kind: str = VnicKind.VIRTIO,
    at_restart: bool = False,
) -> vrm.Task:
    """Attach a network card; at the next restart, if the running guest does not accept it."""
    card = common.Vnic(network=network, port_group=port_group, address=address)
    card.kind = VNIC_KINDS[values.word(VnicKind, kind, "--kind")]
    order = pb.AttachNicOrder(
        request_id=connection.request_id(),
        vm=vm,
        nic=card,
        at_restart=values.switch(at_restart, "--at-restart"),
    )
    return await connection.call(DevicesStub(connection.channel).AttachNic, order)


async def explain_nic(connection: Connection, vm: str, network: str, port_group: str) -> str:
    """Return a warning if ``network`` names a port group, which it doesn't select; else nothing."""
    if not network:
        return ""
    try:
        found = await read_network(connection, "port_groups", only=network)
    except Refused:  # there is no distributed switch
        return ""
    groups = [group.name for group in found.port_groups]
    if not misses_port_group(Vnic(network, port_group=port_group), groups):
        return ""
    return (
        f"network {network} doesn't select the port group of the same name, so {vm}'s new NIC is "
        f"in port group {DEFAULT_GROUP}; use --port-group (port_group in Python) instead"
    )


async def detach_nic(
    connection: Connection, vm: str, nic: str, *, at_restart: bool = False
) -> vrm.Task:
    """Detach the card with the port or the network ``nic``."""
    order = pb.DetachNicOrder(
        request_id=connection.request_id(),
        vm=vm,
        nic=nic,
        at_restart=values.switch(at_restart, "--at-restart"),
    )
    return await connection.call(DevicesStub(connection.channel).DetachNic, order)


async def attach_gpu(
    connection: Connection, vm: str, gpu: str, *, shared: bool = False, load: float | str = 50.0
) -> vrm.Task:
    """Attach a GPU at the next restart; ``load`` is the part of a shared one, in per cent."""
    order = pb.AttachGpuOrder(
        request_id=connection.request_id(),
        vm=vm,
        gpu=gpu,
        shared=values.switch(shared, "--shared"),
        percent=percent(load, "--gpu-load"),
    )
    return await connection.call(DevicesStub(connection.channel).AttachGpu, order)


async def detach_gpu(connection: Connection, vm: str) -> vrm.Task:
    """Detach the GPU at the next restart."""
    order = pb.DetachGpuOrder(request_id=connection.request_id(), vm=vm)
    return await connection.call(DevicesStub(connection.channel).DetachGpu, order)
