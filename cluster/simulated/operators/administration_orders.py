"""Random actions of administrators: settings, alarms, network objects, devices and power."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from google.protobuf.field_mask_pb2 import FieldMask
from google.protobuf.message import Message

from cluster.rpc.v1 import (
    alarms_pb2,
    annotations_pb2,
    balancing_pb2,
    common_pb2,
    devices_pb2,
    volumes_pb2,
    vrm_pb2,
)
from cluster.rpc.v1 import network_pb2 as net
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.rpc.v1.annotations_pb2_grpc import AnnotationsStub
from cluster.rpc.v1.balancing_pb2_grpc import BalancingStub, PlacementRulesStub
from cluster.rpc.v1.devices_pb2_grpc import DevicesStub
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction
from fusion.spec import Datacenter

#: Name of every object that these actions create. They remove no others, so that the VMs of the
#: file keep what they need.
EXTRA = "extra"
_VLAN = 3000


class _Subject(NamedTuple):
    """Things that an action may be about, each chosen at random."""

    action: OperatorAction
    vm: str
    host: str
    cluster: str
    gpu: str
    volume: str
    free_volume: str

    @property
    def of_vm(self) -> dict[str, Any]:
        return {"request_id": self.action.request_id, "vm": self.vm}

    @property
    def labels(self) -> list[common_pb2.Label]:
        return [common_pb2.Label(name="order", value=self.action.request_id)]


class _Order(NamedTuple):
    stub: Callable[..., Any]
    method: str
    request: Callable[[_Subject], Message]
    weight: int = 2


def _rule(s: _Subject) -> Message:
    rule = balancing_pb2.PlacementRule(
        cluster=s.cluster, name=EXTRA, kind="vms-to-hosts", strength="should", enabled=True
    )
    rule.vms.append(s.vm)
    rule.hosts.append(s.host)
    return balancing_pb2.AddRuleRequest(rule=rule)


def _balancing(s: _Subject) -> Message:
    request = balancing_pb2.ConfigureBalancingRequest(
        cluster=s.cluster, mask=FieldMask(paths=["balancing.automation"])
    )
    request.balancing.automation = "automatic" if s.action.amount < 0.7 else "manual"
    return request


def _firewall_rule(s: _Subject) -> Message:
    """Return a rule that refuses migrations; others would keep a host cut off after all faults."""
    rule = net.Firewall.Rule(direction="in", planes=["migration"], allow=s.action.amount < 0.5)
    return net.AddFirewallRuleRequest(host=s.host, rule=rule)


def _reboot(s: _Subject) -> Message:
    return vrm_pb2.PowerHostOrder(
        request_id=s.action.request_id,
        host=s.host,
        action=vrm_pb2.POWER_ACTION_REBOOT,
        vms=vrm_pb2.VMS_OF_HOST_MIGRATE if s.action.amount < 0.7 else vrm_pb2.VMS_OF_HOST_ABANDON,
    )


def _networks(method: str, request: Message) -> _Order:
    return _Order(NetworksStub, method, lambda _: request)


_ALL_ALARMS = alarms_pb2.AlarmsOrder(all=True, by="operator")
_SUBNET = net.Subnet(name=EXTRA, vlan=_VLAN, network="10.250.0.0/24")

_ORDERS: Mapping[str, _Order] = {
    "acknowledge-alarms": _Order(AlarmsStub, "AcknowledgeAlarms", lambda _: _ALL_ALARMS),
    "clear-alarms": _Order(AlarmsStub, "ClearAlarms", lambda _: _ALL_ALARMS),
    "set-threshold": _Order(
        AlarmsStub,
        "SetThreshold",
        lambda s: alarms_pb2.AlarmThreshold(
            name="cluster.cpu-usage", major=1 + 98 * s.action.amount
        ),
    ),
    "annotate": _Order(
        AnnotationsStub,
        "SaveAnnotation",
        lambda s: annotations_pb2.Annotation(object=f"hosts:{s.host}", labels=s.labels),
    ),
    "set-balancing": _Order(BalancingStub, "ConfigureBalancing", _balancing),
    "add-rule": _Order(PlacementRulesStub, "AddRule", _rule),
    "remove-rule": _Order(
        PlacementRulesStub, "RemoveRule", lambda _: balancing_pb2.RemoveRuleRequest(name=EXTRA)
    ),
    "attach-nic": _Order(
        DevicesStub,
        "AttachNic",
        lambda s: devices_pb2.AttachNicOrder(nic=common_pb2.Vnic(port_group=EXTRA), **s.of_vm),
        weight=4,
    ),
    "detach-nic": _Order(
        DevicesStub, "DetachNic", lambda s: devices_pb2.DetachNicOrder(nic=EXTRA, **s.of_vm), 4
    ),
    "attach-gpu": _Order(
        DevicesStub,
        "AttachGpu",
        lambda s: devices_pb2.AttachGpuOrder(gpu=s.gpu, shared=True, percent=20.0, **s.of_vm),
    ),
    "detach-gpu": _Order(DevicesStub, "DetachGpu", lambda s: devices_pb2.DetachGpuOrder(**s.of_vm)),
    "add-subnet": _networks("PutSubnet", net.PutSubnetRequest(subnet=_SUBNET)),
    "remove-subnet": _networks("RemoveSubnet", net.RemoveSubnetRequest(name=EXTRA)),
    "add-port-group": _networks(
        "PutPortGroup", net.PutPortGroupRequest(port_group=net.PortGroup(name=EXTRA, subnet=EXTRA))
    ),
    "remove-port-group": _networks("RemovePortGroup", net.RemovePortGroupRequest(name=EXTRA)),
    "add-security-group": _networks(
        "PutSecurityGroup",
        net.PutSecurityGroupRequest(security_group=net.SecurityGroup(name=EXTRA)),
    ),
    "remove-security-group": _networks(
        "RemoveSecurityGroup", net.RemoveSecurityGroupRequest(name=EXTRA)
    ),
    "add-switch": _networks(
        "PutSwitch", net.PutSwitchRequest(switch=net.DistributedSwitch(name=EXTRA))
    ),
    "remove-switch": _networks("RemoveSwitch", net.RemoveSwitchRequest(name=EXTRA)),
    "add-mirror": _Order(
        NetworksStub,
        "AddMirror",
        lambda s: net.AddMirrorRequest(
            mirror=net.Mirror(name=EXTRA, sources=[s.vm], to_vlan=_VLAN + 1)
        ),
    ),
    "remove-mirror": _networks("RemoveMirror", net.RemoveMirrorRequest(name=EXTRA)),
    "add-firewall-rule": _Order(NetworksStub, "AddFirewallRule", _firewall_rule, weight=1),
    "remove-firewall-rules": _networks(
        "RemoveFirewallRule", net.RemoveFirewallRuleRequest(host="*")
    ),
    "label-volume": _Order(
        VolumesStub,
        "SetVolumeLabels",
        lambda s: volumes_pb2.SetVolumeLabelsRequest(volume=s.volume, labels=s.labels),
    ),
    "overwrite-volume": _Order(
        VolumesStub,
        "CopyVolume",
        lambda s: volumes_pb2.CopyVolumeOrder(
            request_id=s.action.request_id, volume=s.free_volume, source=s.volume
        ),
    ),
    "reboot-host": _Order(VrmStub, "PowerHost", _reboot),
}

#: Kinds for runs that ask for them, with their weights there.
ADMINISTRATION = {kind: order.weight for kind, order in _ORDERS.items()}


class AdministrationOrders:
    """Performs actions that need one request each; many are refused, as objects come and go."""

    def __init__(self, datacenter: Datacenter, network: Network) -> None:
        self._hosts = datacenter.hosts
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> None:
        """Perform ``action``, which may be about ``vm``. Raises ``AioRpcError``."""
        channel, order = self._network.channel(VRM), _ORDERS[action.kind]
        volume = free_volume = ""
        if order.stub is VolumesStub:
            query = volumes_pb2.ListVolumesQuery(without_use=True)
            volumes = (await VolumesStub(channel).ListVolumes(query, timeout=limit_s)).volumes
            free = (each.id for each in volumes if each.state == volumes_pb2.VOLUME_STATE_FREE)
            volume = volumes[int(action.amount * len(volumes))].id if volumes else ""
            free_volume = next(free, "")
        host = self._hosts[int(action.weight * len(self._hosts))]
        gpu = host.gpus.model if host.gpus else ""
        subject = _Subject(action, vm, host.name, host.cluster, gpu, volume, free_volume)
        await getattr(order.stub(channel), order.method)(order.request(subject), timeout=limit_s)
