"""Settings that operators may have changed since the launch."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from cluster.api.operations.present_state import Reading
from cluster.rpc import networks
from cluster.rpc.balancing import rule_from_message
from cluster.rpc.clusters import cluster_from_message
from cluster.rpc.v1 import network_pb2 as pb
from fusion.networks.card_numbers import by_number
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import NetworkConfig
from fusion.spec import ClusterSpec, Vnic


def clusters_of(launched: Sequence[ClusterSpec], reading: Reading) -> tuple[ClusterSpec, ...]:
    """Return clusters with their present settings and rules."""
    messages = {cluster.name: cluster for cluster in reading.status.clusters}
    return tuple(
        replace(
            cluster_from_message(messages[cluster.name], cluster.admission),
            policy=cluster.policy,
            rules=tuple(
                rule_from_message(rule) for rule in reading.rules if rule.cluster == cluster.name
            ),
        )
        for cluster in launched
    )


def network_of(
    launched: NetworkConfig | None, answer: pb.GetNetworkResponse | None
) -> NetworkConfig | None:
    """Return the distributed switch with its present configuration. Operators do not see the port
    group of the gateway.
    """
    if launched is None or answer is None:
        return launched
    changes = pb.NetworkChanges(revision=launched.revision)
    for kind in networks.KINDS.values():
        now = getattr(answer, kind.field)
        getattr(changes, kind.field).extend(now)
        gone = getattr(launched, kind.field).keys() - {kind.key(each) for each in now} - {GATEWAY}
        if kind.field == "firewalls":
            changes.firewalls.extend(pb.Firewall(host=host) for host in sorted(gone))
        else:
            getattr(changes, f"removed_{kind.field}").extend(sorted(gone))
    return networks.changed(launched, changes)


def ports_of(ports: Iterable[pb.PortStatus]) -> dict[str, dict[int, pb.Port]]:
    """Return the ports of each VM, by the place of their network card."""
    found: dict[str, dict[int, pb.Port]] = {}
    for each in ports:
        found.setdefault(each.vm, {})[each.port.vnic] = each.port
    return found


def with_ports(cards: Sequence[Vnic], ports: Mapping[int, pb.Port]) -> tuple[Vnic, ...]:
    """Return network cards with the present settings of their ``ports``."""
    return tuple(
        _with_port(card, ports[number]) if number in ports else card
        for number, card in by_number(cards).items()
    )


def _with_port(card: Vnic, port: pb.Port) -> Vnic:
    return replace(
        card,
        port_group=port.group,
        security_groups=tuple(port.security_groups),
        ip_mac_binding=port.ip_mac_binding if port.HasField("ip_mac_binding") else None,
    )
