"""Network cards of VMs."""

from __future__ import annotations

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, not_found, unsupported
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.network_queries import is_switched
from cluster.frontends.rest.relabelling import relabel
from cluster.frontends.rest.routes.vms import VM
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.vm_config import card_labels, network_card, with_possible_addresses
from cluster.frontends.rest.vm_queries import ended, find_vm, own_ports, ports_of, vm_views
from cluster.rpc.v1 import devices_pb2, network_pb2, vrm_pb2
from cluster.rpc.v1.devices_pb2_grpc import DevicesStub
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.networks.card_numbers import by_number, free_number

routes = Routes()

NIC = f"{VM}/virtualNics/{{nic}}"


@routes.post(f"{VM}/virtualNics", Right.MANAGE_VMS)
async def attach_nic(call: Call) -> Json:
    """Give a VM another network card, which keeps the name and port identity of the client."""
    vm = await find_vm(call)
    ports = own_ports(vm, await ports_of(call, [vm.id])) or ()
    numbers = {status.port.vnic: status for status in ports}
    index = free_number(by_number(vm.spec.vnics) or numbers)
    switched = await is_switched(call)
    order = devices_pb2.AttachNicOrder(
        request_id=call.request_id(),
        vm=vm.id,
        nic=network_card(call, call.body, switched=switched),
    )
    if not switched:
        order.nic.network = await _network_of_hosts(call)
        order.nic.ClearField("address")
    task = await with_possible_addresses(
        [order.nic], lambda: call.ask(call.stub(DevicesStub).AttachNic, order)
    )
    await ended(call, task)
    if labels := card_labels(call.body, index, switched=switched):
        await ended(call, await relabel(call, vm, labels))
    return call.started(task, "vms", vm.id, "virtualNics", str(index))


async def _network_of_hosts(call: Call) -> str:
    """Return a network that all hosts are attached to, which cards without a switch need."""
    hosts = (await call.ask(call.vrm.ListHosts, vrm_pb2.ListHostsQuery())).hosts
    attached = [set(host.spec.networks) for host in hosts if host.spec.networks]
    return min(set.intersection(*attached), default="default") if attached else "default"


@routes.delete(NIC, Right.MANAGE_VMS)
async def detach_nic(call: Call) -> Json:
    vm, nic = await find_vm(call), call.path["nic"]
    order = devices_pb2.DetachNicOrder(
        request_id=call.request_id(), vm=vm.id, nic=f"{vm.spec.name}.{nic}"
    )
    task = await call.ask(call.stub(DevicesStub).DetachNic, order)
    await ended(call, task)
    await ended(call, await relabel(call, vm, dict.fromkeys(_label_names(nic), "")))
    return call.started(task)


def _label_names(nic: str) -> tuple[str, str]:
    return f"nics.{nic}.name", f"nics.{nic}.portId"


@routes.get(NIC)
async def get_nic(call: Call) -> Json:
    _, view = await _nic(call)
    return view


async def _nic(call: Call) -> tuple[vrm_pb2.Vm, Json]:
    """Return the VM and the network card in the path of the request."""
    vm = await find_vm(call)
    (view,) = await vm_views(call, [vm])
    for nic in view["vmConfig"]["nics"]:
        if str(nic["sequenceNum"]) == call.path["nic"]:
            return vm, nic
    raise not_found(f"NIC {call.path['nic']!r} not found on VM {vm.id}")


@routes.put(NIC, Right.MANAGE_VMS)
async def modify_nic(call: Call) -> Json:
    """Change the name, port identity and port group of a network card. It keeps its MAC address."""
    (vm, nic), body, index = await _nic(call), call.body, call.path["nic"]
    mac = body.text("mac")
    if mac is not None and mac.lower() != nic["mac"].lower():
        raise unsupported("mac: the emulator assigns MAC addresses itself")
    urn = body.text("portGroupUrn")
    if urn is not None and urn != nic["portGroupUrn"]:
        group = call.urns.identity(urn, "portgroups")
        await _set_port(call, vm, "port_group", port_group=group)
    port = body.text("neutronPortId") or body.text("portId")
    given = dict(zip(_label_names(index), (body.name(), port), strict=True))
    labels = {name: value for name, value in given.items() if value is not None}
    if not labels:
        return joint(call, "vm.modify-nic", ("vms", vm.id))
    return call.started(await relabel(call, vm, labels))


@routes.put(f"{VM}/nics", Right.MANAGE_VMS)
async def modify_nics(call: Call) -> Json:
    """Accept that all network cards are of the kind that they have."""
    vm = await find_vm(call)
    (view,) = await vm_views(call, [vm])
    wanted = call.body.integer("virtIo")
    if wanted is not None and any(nic["virtIo"] != wanted for nic in view["vmConfig"]["nics"]):
        raise unsupported("virtIo: the emulator can't change a NIC's type")
    return joint(call, "vm.modify-nics", ("vms", vm.id))


@routes.post(f"{NIC}/bindipmac", Right.MANAGE_NETWORKS)
async def bind_address(call: Call) -> Json:
    """Give a network card an address, and let it send with no other."""
    address = call.body.text("netAddr")
    if address is None:
        raise invalid("netAddr: specify an address")
    vm, nic = await _nic(call)
    changes = ["ip_mac_binding"] if address == nic["ip"] else ["ip_mac_binding", "address"]
    await _set_port(call, vm, *changes, ip_mac_binding=True, address=address)
    return joint(call, "vm.bind-address", ("vms", vm.id))


@routes.post(f"{NIC}/unbindipmac", Right.MANAGE_NETWORKS)
async def unbind_address(call: Call) -> Json:
    vm, _ = await _nic(call)
    await _set_port(call, vm, "ip_mac_binding", ip_mac_binding=False)
    return joint(call, "vm.unbind-address", ("vms", vm.id))


async def _set_port(
    call: Call,
    vm: vrm_pb2.Vm,
    *fields: str,
    port_group: str = "",
    address: str = "",
    ip_mac_binding: bool | None = None,
) -> None:
    request = network_pb2.SetPortRequest(
        name=f"{vm.spec.name}.{call.path['nic']}",
        port_group=port_group,
        address=address,
        ip_mac_binding=ip_mac_binding,
        mask=FieldMask(paths=fields),
    )
    await call.ask(call.stub(NetworksStub).SetPort, request)
