"""Traffic of ports and uplinks, and requests between VMs."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import capture_pb2, traffic_pb2
from cluster.rpc.v1.capture_pb2_grpc import PortTrafficStub
from cluster.rpc.v1.traffic_pb2_grpc import TrafficStub
from fusion.base.request_counts import RequestCounts


async def top(connection: Connection, most: int = 0) -> Row:
    """Return the uplinks, and the ``most`` busiest ports (0: all)."""
    request = capture_pb2.ReadPortUseRequest(most=most)
    return use_row(await connection.call(PortTrafficStub(connection.channel).ReadPortUse, request))


async def traffic(connection: Connection, name: str = "") -> list[Row]:
    """Return the requests between pairs of VMs: of an entry of the file, of a VM, or all."""
    request = traffic_pb2.ReadTrafficRequest(name=name)
    found = await connection.call(TrafficStub(connection.channel).ReadTraffic, request)
    return [pair_row(each) for each in found.pairs]


def use_row(found: capture_pb2.ReadPortUseResponse) -> Row:
    return {
        "ports": [
            {
                "name": each.port,
                "vm": each.vm,
                "host": each.host or None,
                "port_group": each.port_group,
                "sent_bps": 8 * each.per_second.sent_bytes,
                "received_bps": 8 * each.per_second.received_bytes,
                "sent_packets_per_s": each.per_second.sent_packets,
                "received_packets_per_s": each.per_second.received_packets,
                "dropped_packets_per_s": each.per_second.dropped_packets,
                "peak_bps": each.peak_bps,
                "sent_bytes": each.total.sent_bytes,
                "received_bytes": each.total.received_bytes,
                "sent_packets": each.total.sent_packets,
                "received_packets": each.total.received_packets,
                "dropped_packets": each.total.dropped_packets,
            }
            for each in found.ports
        ],
        "uplinks": [
            {
                "host": each.host,
                "nic": each.nic,
                "up": each.capacity_bps > 0,
                "sent_bps": each.sent_bps,
                "received_bps": each.received_bps,
                "capacity_bps": each.capacity_bps,
                "peak_bps": each.peak_bps,
            }
            for each in found.uplinks
        ],
    }


def pair_row(pair: traffic_pb2.ReadTrafficResponse.Pair) -> Row:
    """Return a pair of VMs as ``--json`` prints it; figures that were not measured are null."""
    answered = pair.answered > 0
    counts = RequestCounts(pair.answered, pair.lost, pair.unsent, pair.pending)
    return {
        "name": pair.name,
        "from": pair.sender,
        "to": pair.receiver,
        "port": pair.port,
        "requests": pair.requests,
        "answered": pair.answered,
        "lost": pair.lost,
        "unsent": counts.unsent,
        "pending": counts.pending,
        "availability": counts.share,
        "latency_p50_s": pair.latency_p50_s if answered else None,
        "latency_p95_s": pair.latency_p95_s if answered else None,
        "latency_p99_s": pair.latency_p99_s if answered else None,
        "longest_gap_s": pair.longest_gap_s if answered else pair.longest_gap_s or None,
        "gaps": [
            {"from_s": gap.from_s, "to_s": None if gap.to_s < 0 else gap.to_s} for gap in pair.gaps
        ],
    }
