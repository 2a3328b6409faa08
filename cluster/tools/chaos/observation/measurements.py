"""Calculates the gauges of hosts, VMs and datastores from the states of the VRM."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.arrays import Floats, Ints
from fusion.base.request_counts import Turns

#: States in which a guest works; it does during a migration.
WORKING = (common_pb2.VM_STATE_RUNNING, common_pb2.VM_STATE_MIGRATING)

#: States of hosts without running VMs. Other hosts that do not respond may run theirs.
DEAD = (
    common_pb2.HOST_STATE_POWERED_OFF,
    common_pb2.HOST_STATE_BOOTING,
    common_pb2.HOST_STATE_FAULTY,
)

#: States that an operator sets for hosts without work.
TAKEN_OFFLINE = (common_pb2.HOST_STATE_POWERED_OFF, common_pb2.HOST_STATE_MAINTENANCE)

#: Heartbeat intervals after which the last report of a host no longer shows that its VMs run.
STALE_INTERVALS = 4


class HostSample(NamedTuple):
    """Data of a host for one measurement; ``vms`` is the number of its VMs."""

    name: str
    state: common_pb2.HostState.ValueType
    cpu_capacity_mhz: float
    cpu_used_mhz: float
    vms: int
    cpu_demand_mhz: float = 0.0


class VmSample(NamedTuple):
    """Data of a VM for one measurement.

    A VM with HA that should run is ``silent_ha`` if it may be lost, and ``down_ha`` if it is down.
    """

    name: str
    host: str  # empty: none
    state: common_pb2.VmState.ValueType
    silent_ha: bool = False
    down_ha: bool = False
    blocked: bool = False  # a pool does not serve one of its volumes, for longer than a stall


def host_samples(states: vrm_pb2.States) -> list[HostSample]:
    loads = states.cpu_capacity_mhz, states.cpu_used_mhz, states.vms, states.cpu_demand_mhz
    return list(map(HostSample, states.host, states.host_state, *loads))


def vm_samples(states: vrm_pb2.States, interval_s: float = math.inf) -> list[VmSample]:
    """Return the VMs. Those on hosts whose heartbeats of ``interval_s`` are missing are unknown,
    however many misses the VRM tolerates.
    """
    hosts = (*states.host, "")  # row -1: no host
    vms = list(map(VmSample, states.vm, [hosts[row] for row in states.host_row], states.vm_state))
    stale_s = states.now_s - STALE_INTERVALS * interval_s
    silent = {hosts[row] for row, at_s in enumerate(states.last_report_s) if 0 <= at_s < stale_s}
    for row, vm in enumerate(vms if silent else ()):
        if vm.host in silent and vm.state in WORKING:
            vms[row] = vm._replace(state=common_pb2.VM_STATE_UNKNOWN)
    for row in states.frozen_vm:
        if vms[row].state == common_pb2.VM_STATE_MIGRATING:
            vms[row] = vms[row]._replace(state=common_pb2.VM_STATE_PAUSED)
    for row in states.silent_ha_vm:
        vms[row] = vms[row]._replace(silent_ha=True)
    for row in states.down_ha_vm:
        vms[row] = vms[row]._replace(down_ha=True)
    for row in states.blocked_vm:
        vms[row] = vms[row]._replace(blocked=True)
    return vms


@dataclass(frozen=True, slots=True)
class ClientRequests:
    """Finished requests of clients, one per row; instants are those of the gateway.

    ``turns`` has, by client, the unsent turns of the same period and those pending at its end.
    """

    client: Ints
    sent_s: Floats
    ended_s: Floats
    answered: NDArray[np.bool_]
    turns: Mapping[int, Turns] = field(default_factory=dict)

    @staticmethod
    def of(
        client: Sequence[int],
        sent_s: Sequence[float],
        ended_s: Sequence[float],
        answered: Sequence[bool],
    ) -> ClientRequests:
        return ClientRequests(
            np.asarray(client, dtype=np.int64),
            np.asarray(sent_s, dtype=np.float64),
            np.asarray(ended_s, dtype=np.float64),
            np.asarray(answered, dtype=np.bool_),
        )

    @staticmethod
    def joined(parts: Sequence[ClientRequests]) -> ClientRequests:
        """Return the requests of all ``parts``, in their order."""
        if not parts:
            return ClientRequests.of([], [], [], [])
        turns = {row: replace(last, unsent=0) for row, last in parts[-1].turns.items()}
        for part in parts:
            for row, new in part.turns.items():
                turns.setdefault(row, Turns()).unsent += new.unsent
        return ClientRequests(
            np.concatenate([part.client for part in parts]),
            np.concatenate([part.sent_s for part in parts]),
            np.concatenate([part.ended_s for part in parts]),
            np.concatenate([part.answered for part in parts]),
            turns,
        )

    def rows(self, rows: NDArray[np.intp] | NDArray[np.bool_]) -> ClientRequests:
        """Return only the given ``rows``, with all turns."""
        return ClientRequests(
            self.client[rows],
            self.sent_s[rows],
            self.ended_s[rows],
            self.answered[rows],
            self.turns,
        )

    @property
    def latency_s(self) -> Floats:
        """Latencies of the requests that were answered."""
        return (self.ended_s - self.sent_s)[self.answered]


def matching_rows(pattern: str, vms: Iterable[str]) -> Ints:
    """Return the rows of ``vms`` whose names match ``pattern``."""
    rows = [row for row, vm in enumerate(vms) if fnmatchcase(vm, pattern)]
    return np.array(rows, dtype=np.int64)


def running_vms(
    hosts: Sequence[HostSample], vms: Sequence[VmSample], works: Mapping[str, bool]
) -> tuple[set[str], set[str]]:
    """Return the VMs that run, and those of which it is unknown.

    The VRM cannot determine it while a host does not respond and has not failed yet. Then
    ``works`` decides, which comes from the guest record. It also has the failed guests of VMs
    that run.
    """
    working = {vm.name for vm in vms if vm.state in WORKING and not vm.blocked}
    working -= {vm for vm, is_working in works.items() if not is_working}
    dead = {host.name for host in hosts if host.state in DEAD}
    silent = {
        vm.name
        for vm in vms
        if vm.state == common_pb2.VM_STATE_UNKNOWN and vm.host and vm.host not in dead
    }
    return working | {vm for vm in silent if works.get(vm)}, silent - works.keys()


def lost_vms(
    hosts: Sequence[HostSample], vms: Sequence[VmSample], works: Mapping[str, bool]
) -> tuple[set[str], set[str]]:
    """Return the VMs with HA that a failure has stopped, and those of which that is unknown."""
    silent = [vm for vm in vms if vm.silent_ha and vm.state not in WORKING]
    working, unknown = running_vms(hosts, silent, works)
    unreported = {vm.name for vm in silent if vm.state == common_pb2.VM_STATE_UNKNOWN}
    return {vm.name for vm in vms if vm.down_ha} | (unreported - working - unknown), unknown


def vrm_gauges(
    hosts: Sequence[HostSample],
    vms: Sequence[VmSample],
    wanted: frozenset[str],
    classes: Sequence[str],
    works: Mapping[str, bool],
) -> Iterator[tuple[str, float]]:
    """Yield the gauges of hosts and VMs; ``wanted`` are the VMs that should run. The numbers of
    running and of waiting VMs are left out if the state of any that they count is unknown.
    """
    normal = [host for host in hosts if host.state == common_pb2.HOST_STATE_NORMAL]
    taken_offline = sum(host.state in TAKEN_OFFLINE and not host.vms for host in hosts)
    yield "hosts_normal", float(len(normal))
    yield "hosts_faulty", float(len(hosts) - len(normal) - taken_offline)
    capacity_mhz = sum(host.cpu_capacity_mhz for host in normal)
    if capacity_mhz:
        yield "cpu_used_share", sum(host.cpu_used_mhz for host in normal) / capacity_mhz
    working, unknown = running_vms(hosts, vms, works)
    yield from _running("", working, unknown, wanted)
    unplaced = {vm.name for vm in vms if not vm.host} & wanted
    hibernated = {vm.name for vm in vms if vm.state == common_pb2.VM_STATE_HIBERNATED}
    lost, maybe_lost = lost_vms(hosts, vms, works)
    if not maybe_lost:
        yield "vms_waiting", float(len((unplaced - working - hibernated) | lost))
    yield "vms_hibernated", float(len(hibernated))
    migrating = sum(vm.state == common_pb2.VM_STATE_MIGRATING for vm in vms)
    yield "migrations_running", float(migrating)
    for pattern in classes:
        ours = [
            {vm for vm in each if fnmatchcase(vm, pattern)} for each in (working, unknown, wanted)
        ]
        yield from _running(f"@{pattern}", ours[0], ours[1], ours[2])
        yield (
            f"vms_hibernated@{pattern}",
            float(sum(fnmatchcase(vm, pattern) for vm in hibernated)),
        )


def _running(
    suffix: str, working: set[str], unknown: set[str], wanted: AbstractSet[str]
) -> Iterator[tuple[str, float]]:
    if not unknown:
        yield f"vms_running{suffix}", float(len(working))
    if wanted and not unknown & wanted:
        yield f"vms_running_share{suffix}", len(working & wanted) / len(wanted)


def datastore_gauges(datastores: Iterable[vrm_pb2.Datastore]) -> Iterator[tuple[str, float]]:
    """Yield the used share of the fullest datastore, if all arrays respond."""
    found = [each for each in datastores if each.capacity_bytes or not each.reachable]
    shares = [each.allocated_bytes / each.capacity_bytes for each in found if each.reachable]
    if shares and len(shares) == len(found):
        yield "datastore_used_share", max(shares)
