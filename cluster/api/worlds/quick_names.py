"""Names in a running datacenter, for completion in a shell.

A ``Connection`` and the operations take too long to import for a Tab, and wait for a VRM that does
not answer. This module makes one plain call for each list, and gives up soon.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from importlib import import_module
from operator import attrgetter
from pathlib import Path
from typing import Any, NamedTuple

import grpc

from cluster.live.network.addresses import is_loopback
from cluster.live.network.tls import COMMON_NAME, Tls
from cluster.live.run.run_state import SIMULATED, RunState
from cluster.runtime.parties import BMC, VRM

#: Time limit of a call. After the first that fails, no other is made.
PATIENCE_S = 0.5


class Listing(NamedTuple):
    """A ``call``, as ``proto.Service.Method``, whose reply has ``rows`` with a ``name`` each."""

    call: str
    rows: str
    name: Callable[[Any], str] = attrgetter("name")
    request: Callable[[str], Mapping[str, Any]] = lambda _: {}  # its fields, by the owner
    party: str = VRM


_STATES, _NETWORK = "vrm.Vrm.GetStates", "network.Networks.GetNetwork"

LISTINGS: Mapping[str, Listing] = {
    "hosts": Listing(_STATES, "host", str),
    "vms": Listing(_STATES, "vm", str),
    "clusters": Listing("vrm.Vrm.ListClusters", "clusters"),
    "datastores": Listing("vrm.Vrm.ListDatastores", "datastores"),
    "arrays": Listing("vrm.Vrm.ListDatastores", "datastores", attrgetter("array")),
    "tasks": Listing("vrm.Vrm.ListTasks", "tasks", attrgetter("id")),
    "volumes": Listing(
        "volumes.Volumes.ListVolumes",
        "volumes",
        lambda volume: volume.name or volume.id,
        lambda _: {"without_use": True},
    ),
    "volume-snapshots": Listing(
        "volumes.Volumes.ListVolumeSnapshots",
        "snapshots",
        request=lambda volume: {"volume": volume, "without_sizes": True},
    ),
    "vm-snapshots": Listing(
        "snapshots.VmSnapshots.ListVmSnapshots", "snapshots", request=lambda vm: {"vm": vm}
    ),
    "templates": Listing("clones.Templates.ListTemplates", "templates"),
    "rules": Listing("balancing.PlacementRules.ListRules", "rules"),
    "guest-clusters": Listing("guest_clusters.GuestClusters.ListGuestClusters", "guest_clusters"),
    "services": Listing("services.Services.ListServices", "services"),
    "site-groups": Listing("sites.Sites.GetSites", "groups"),
    "thresholds": Listing("alarms.Alarms.ListThresholds", "thresholds"),
    "ports": Listing("network.Networks.ListPorts", "ports", attrgetter("port.name")),
    "switches": Listing(_NETWORK, "switches"),
    "port-groups": Listing(_NETWORK, "port_groups"),
    "security-groups": Listing(_NETWORK, "security_groups"),
    "subnets": Listing(_NETWORK, "subnets"),
    "mirrors": Listing(_NETWORK, "mirrors"),
    "uplinks": Listing(_NETWORK, "uplinks", lambda uplink: f"{uplink.host}.{uplink.nic}"),
    "physical-switches": Listing(_NETWORK, "uplinks", attrgetter("physical_switch")),
    "active-faults": Listing("faults.Faults.ListFaults", "faults", attrgetter("id"), party=BMC),
}


def quick_names(run: RunState, kinds: Sequence[str], owner: str = "") -> Iterator[str]:
    """Yield the names of ``kinds``, as far as ``run`` answers at once.

    The kinds are those of ``LISTINGS``, ``vrm-nodes`` and ``array-nodes``.
    """
    try:
        for kind in kinds:
            yield from filter(None, _names(run, kind, owner))
    except grpc.RpcError:
        return


def _names(run: RunState, kind: str, owner: str) -> Iterable[str]:
    if kind in ("vrm-nodes", "array-nodes"):
        roles = [role for role in run.nodes if (role == VRM) == (kind == "vrm-nodes")]
        return [node for role in roles for node in run.nodes[role]]
    if kind == "active-faults" and run.world != SIMULATED:  # no process serves them
        from cluster.live.run.fault_registry import FaultRegistry

        return [each.name for each in FaultRegistry(Path(run.folder)).faults()]
    listing = LISTINGS[kind]
    if listing.party not in run.addresses:
        return []
    with _channel(run, run.addresses[listing.party]) as channel:
        return map(listing.name, getattr(_reply(channel, listing, owner), listing.rows))


def _channel(run: RunState, address: str) -> grpc.Channel:
    options = [("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", 64 << 20)]
    tls = Tls.recorded(run.tls)
    if tls is None or is_loopback(address):
        return grpc.insecure_channel(address, options)
    named = ("grpc.ssl_target_name_override", COMMON_NAME)
    return grpc.secure_channel(address, tls.channel_credentials(), [*options, named])


def _reply(channel: grpc.Channel, listing: Listing, owner: str) -> Any:
    proto, service, name = listing.call.split(".")
    messages = import_module(f"cluster.rpc.v1.{proto}_pb2")
    method = messages.DESCRIPTOR.services_by_name[service].methods_by_name[name]
    request = getattr(messages, method.input_type.name)(**listing.request(owner))
    call: Any = channel.unary_unary(f"/{method.containing_service.full_name}/{name}")
    reply = call(request.SerializeToString(), timeout=PATIENCE_S)
    return getattr(messages, method.output_type.name).FromString(reply)
