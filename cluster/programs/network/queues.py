"""Queues at links, as commands of tc: limits of ports, and latencies."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.programs.network.rules import DELAYS
from fusion.networks.shaping.settings import RateLimit

#: Least sizes of a bucket and of its queue, in time at its rate and in bytes.
_BUCKET_S, _BUCKET_BYTES = 0.01, 4_000
_QUEUE_S, _QUEUE_BYTES = 0.1, 32_000

#: Longest burst, in time at the average rate, that tc can write.
_LONGEST_BURST_S = 200.0

_UNLIMITED = "rate 30gbit burst 1m cburst 1m quantum 65536"


def queue_commands(
    device: str, limit: RateLimit, delays: Sequence[tuple[float, float]] = ()
) -> str:
    """Return the commands that replace all queues for the packets that ``device`` sends.

    ``delays`` are latencies with mean jitters, for packets to which the rules gave their class.
    """
    on = f"dev {device}"
    lines = [f"qdisc replace {on} root handle 9: pfifo", f"qdisc del {on} root"]
    parent = "root"
    if limit.average_bps:
        lines.append(f"qdisc add {on} root handle 1: tbf {_buckets(limit)}")
        parent = "parent 1:1"
    if delays:
        lines.append(f"qdisc add {on} {parent} handle {DELAYS}: htb")
    for number, (latency_s, jitter_s) in enumerate(delays, start=1):
        name, mean_us = f"{DELAYS}:{number:x}", round(1e6 * (latency_s + jitter_s))
        lines += [
            f"class add {on} parent {DELAYS}: classid {name} htb {_UNLIMITED}",
            f"qdisc add {on} parent {name} netem limit 100000 "
            f"delay {mean_us}us {round(1e6 * jitter_s)}us",
        ]
    return "".join(f"{line}\n" for line in lines)


def _buckets(limit: RateLimit) -> str:
    average, peak = limit.average_bps / 8, limit.peak / 8
    least = max(peak * _BUCKET_S, _BUCKET_BYTES)
    words = f"rate {limit.average_bps:.0f}bit limit {max(average * _QUEUE_S, _QUEUE_BYTES):.0f}"
    if peak <= average:
        return f"{words} burst {least:.0f}"
    burst = min(max(limit.burst / 8, least), average * _LONGEST_BURST_S)
    return f"{words} burst {burst:.0f} peakrate {limit.peak:.0f}bit mtu {least:.0f}"
