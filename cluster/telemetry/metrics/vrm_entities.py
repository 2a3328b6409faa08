"""Metrics of single hosts, VMs and migrations, as recorded by the VRM.

Agents serve metrics of the actual state of hosts and VMs. The metrics here are the VRM's records of
it, which exist also while an agent is silent or dead.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from prometheus_client.core import Metric, Sample

from cluster.telemetry.metrics.exposition import LabelSet

#: Ended migrations that have a series. Balancing would otherwise add series without end.
LATEST_MIGRATIONS = 100


@dataclass(frozen=True, slots=True)
class KnownHost:
    """A host with its state in the VRM's records."""

    cluster: str
    rack: str
    host: str
    state: str


@dataclass(frozen=True, slots=True)
class RestartedVm:
    """A VM that was lost on ``source`` for ``cause``, and ran again on ``host`` at ``at_s``."""

    vm: str
    vm_name: str
    host: str
    cause: str
    at_s: float
    source: str


class EndedMigration(NamedTuple):
    """Labels of a migration that has ended; one that never started may lack a destination."""

    vm: str
    vm_name: str
    source: str
    destination: str
    outcome: str


@dataclass(frozen=True, slots=True)
class MovingVm:
    """A live migration under way, as its source last reported it."""

    vm: str
    vm_name: str
    source: str
    destination: str
    round: int
    remaining_bytes: int
    rate_bytes_s: float
    dirty_bytes_s: float
    throttle_share: float


#: Metrics of a migration under way.
_OF_MIGRATIONS: tuple[tuple[str, str, Callable[[MovingVm], float]], ...] = (
    ("round", "A live migration's current pre-copy round, starting at 1", lambda each: each.round),
    (
        "remaining_bytes",
        "Guest memory that a live migration still has to send",
        lambda each: each.remaining_bytes,
    ),
    (
        "rate_bytes_per_second",
        "Guest memory that a live migration is sending, per emulated second",
        lambda each: each.rate_bytes_s,
    ),
    (
        "dirty_bytes_per_second",
        "Memory that a migrating guest is dirtying, per emulated second",
        lambda each: each.dirty_bytes_s,
    ),
    (
        "throttle_ratio",
        "How much a migrating guest is throttled so that its migration can finish, as a ratio",
        lambda each: each.throttle_share,
    ),
)


class KnownHosts:
    """Renders hosts. Their labels are cached, also those of each state so far."""

    def __init__(self, datacenter: str) -> None:
        self._datacenter = datacenter
        self._labels: dict[tuple[str, ...], LabelSet] = {}

    def collect(self, hosts: Sequence[KnownHost], heard_s: Sequence[float]) -> Iterator[Metric]:
        """Yield the states of hosts and the instants of their last heartbeats, unless below 0."""
        state = Metric("fusion_vrm_host_state", "1 for the host's current state", "gauge")
        state.samples = [Sample(state.name, self._bears(host, host.state), 1) for host in hosts]
        yield state
        heartbeat = Metric(
            "fusion_vrm_host_last_heartbeat_seconds",
            "When the VRM last received a heartbeat from the host (emulated seconds since the "
            "launch)",
            "gauge",
        )
        heartbeat.samples = [
            Sample(heartbeat.name, self._bears(host), at_s)
            for host, at_s in zip(hosts, heard_s, strict=True)
            if at_s >= 0
        ]
        yield heartbeat

    def _bears(self, host: KnownHost, *state: str) -> LabelSet:
        key = (host.cluster, host.rack, host.host, *state)  # a name can return in another rack
        labels = self._labels.get(key)
        if labels is None:
            names = ("datacenter", "cluster", "rack", "host", "state")
            values = (self._datacenter, *key)
            labels = self._labels[key] = LabelSet(dict(zip(names, values, strict=False)))
        return labels


def restarted_vms(datacenter: str, restarts: Sequence[RestartedVm]) -> Metric:
    """Return the instant of each VM's last restart, for VMs that were restarted."""
    family = Metric(
        "fusion_vrm_vm_restarted_seconds",
        "End of the VM's last failover (emulated seconds since the launch)",
        "gauge",
    )
    for each in restarts:
        labels = {"vm": each.vm, "vm_name": each.vm_name, "host": each.host, "cause": each.cause}
        labels["source"] = each.source
        family.add_sample(family.name, {"datacenter": datacenter, **labels}, each.at_s)
    return family


def moving_vms(datacenter: str, migrations: Sequence[MovingVm]) -> Iterator[Metric]:
    """Yield the progress and speed of every migration under way."""
    for name, documentation, value in _OF_MIGRATIONS:
        family = Metric(f"fusion_vrm_migration_{name}", documentation, "gauge")
        for each in migrations:
            labels = {
                "datacenter": datacenter,
                "vm": each.vm,
                "vm_name": each.vm_name,
                "source": each.source,
                "destination": each.destination,
            }
            family.add_sample(family.name, labels, value(each))
        yield family
