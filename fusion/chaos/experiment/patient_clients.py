"""Waits for answers that count as no downtime only because clients allow for them."""

from __future__ import annotations

from collections.abc import Iterator, Set

from fusion.chaos.experiment.evidence import ClientResult, Run
from fusion.chaos.faults.kinds import FailureMode, spec_of
from fusion.units import format_duration

#: Shortest plausible time limit of a real client or load balancer.
LEAST_TIME_LIMIT_S = 1.0


def tolerated_waits(vms: Set[str], run: Run) -> str:
    """Return the assumption on the users of ``vms``, if poor links kept them waiting for long.

    Such links delay one request after the other, so a shorter time limit can cost much time.
    """
    if all(spec_of(fault.kind).mode is not FailureMode.DEGRADED_NETWORK for fault in run.faults):
        return ""
    clients = (client for client in run.clients if client.vm in vms)
    waits = ((wait_s, client.vm) for client in clients for wait_s in _long_waits_s(client))
    longest = max(waits, default=None)
    if longest is None:
        return ""
    wait_s, vm = longest
    return (
        f"users wait {format_duration(wait_s)} for responses from {vm} without giving up "
        "(clients.time_limit)"
    )


def _long_waits_s(client: ClientResult) -> Iterator[float]:
    return (latency_s for _, latency_s in client.latencies if latency_s >= LEAST_TIME_LIMIT_S)
