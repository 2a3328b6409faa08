"""Order and destinations of failover restarts, as a pure function of the VRM's records.

VMs are restarted by priority, then by number. The number of simultaneous restarts per host is
limited, since boot storms slow down all of them; a VM that waits only for that keeps its turn. A VM
without a possible host lets others pass, and is retried with growing delays. Room for VMs that may
also be lost is kept before that for VMs of lower priority. Hosts are overfilled only by VMs for
which none has free memory.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

from fusion.arrays import Bools, Ints, some
from fusion.hosts.states import HostState
from fusion.policy.availability.overfilling import overfill
from fusion.policy.placement import (
    HOST_STATES,
    NORMAL,
    Decision,
    HostsSnapshot,
    PlaceFunction,
    PlacementPolicy,
    PlacementRequest,
    why_none,
)
from fusion.spec import RestartPriority, VmSpec

#: Seconds until the retry for a VM without a possible host: the first, and the longest delay.
FIRST_BACK_OFF_S = 2.0
LONGEST_BACK_OFF_S = 60.0

_RANK = {
    RestartPriority.HIGH: 0,
    RestartPriority.MEDIUM: 1,
    RestartPriority.LOW: 2,
}

#: State shown to a policy for a host at its limit of simultaneous restarts, so that it is not
#: chosen.
_BUSY = HOST_STATES.index(HostState.INITIALISING)


@dataclass(frozen=True, slots=True)
class Waiting:
    """VM to be restarted: its number and its requirements."""

    vm_number: int
    priority: RestartPriority
    request: PlacementRequest
    not_before_s: float = 0.0  # end of its backoff
    boot_s: float = 0.0  # for forecasts, in which it keeps its host busy that long
    #: Whether its volumes are blocked. That may last for good, so it keeps room but no boot slot.
    is_blocked: bool = False

    @staticmethod
    def of(number: int, spec: VmSpec, request: PlacementRequest) -> Waiting:
        return Waiting(number, spec.restart_priority, request, boot_s=spec.limited_boot_s)


@dataclass(frozen=True, slots=True)
class Turn:
    """VM whose turn has come: its host, or ``None`` and the reason."""

    waiting: Waiting
    host: str | None
    why: str = ""


def rank(priority: RestartPriority) -> int:
    """Return the rank of ``priority``, 0 for the highest."""
    return _RANK[priority]


def queue(waiting: Sequence[Waiting], pending: Sequence[Waiting] = ()) -> list[Waiting]:
    """Return ``waiting`` in the order of their turns, with ``pending`` behind those of equal
    priority.
    """
    first, last = _in_order(waiting), _in_order(pending)
    return sorted([*first, *last], key=lambda vm: _RANK[vm.priority])  # stable


def _in_order(waiting: Sequence[Waiting]) -> list[Waiting]:
    return sorted(waiting, key=lambda vm: (_RANK[vm.priority], vm.vm_number))


def next_turns(
    waiting: Sequence[Waiting],
    hosts: HostsSnapshot,
    booting: Ints,
    *,
    policy: PlacementPolicy,
    restarts_per_host: int,
    now_s: float,
    pending: Sequence[Waiting] = (),
    late: Bools | None = None,
) -> list[Turn]:
    """Return the VMs whose turn it is at ``now_s``, in order; the others keep waiting.

    ``booting`` ``[H]`` is the number of restarts under way on each of ``hosts``. Neither it nor
    ``hosts`` is changed; within a round, each restart takes account of those before it. ``pending``
    are VMs that may have to be restarted soon: they get no turn, but room is kept for them. Hosts
    that are ``late`` ``[H]`` with their heartbeats are not chosen for now.
    """
    everywhere = hosts.working_copy()
    ready = replace(everywhere, state=hosts.state.copy())  # shares the committed columns
    busy = booting >= restarts_per_host
    if late is not None:
        busy = busy | late
    ready.state[(hosts.state == NORMAL) & busy] = _BUSY
    booting = booting.copy()
    row_of = {name: row for row, name in enumerate(hosts.names)}
    all_busy: dict[str, bool] = {}  # by cluster, valid until another host becomes busy
    # By cluster and bounds: the reason why no host takes any VM.
    closed: dict[tuple[str, str], str] = {}
    turns = []
    for vm in queue([each for each in waiting if each.not_before_s <= now_s], pending):
        cluster, bound = vm.request.cluster, vm.request.bound
        if (cluster, bound) not in closed:
            any_in_use = _any_in_use(cluster, everywhere, vm.request.allowed)
            closed[cluster, bound] = "" if any_in_use else why_none(vm.request, everywhere)
        if closed[cluster, bound]:
            turns.append(Turn(vm, None, closed[cluster, bound]))
            continue
        if cluster not in all_busy:
            all_busy[cluster] = not _any_in_use(cluster, ready)
        if all_busy[cluster]:
            continue
        decision = _decide(vm.request, ready, everywhere, policy)
        if decision is None:
            continue
        if decision.host is not None:
            row = row_of[decision.host]
            ready.commit(row, vm.request)
            if not vm.is_blocked:
                booting[row] += 1
            if booting[row] >= restarts_per_host:
                ready.state[row] = _BUSY
                all_busy.clear()
            turns.append(Turn(vm, decision.host))
        else:
            turns.append(Turn(vm, None, decision.why))
    kept = {vm.vm_number for vm in pending}
    return [turn for turn in turns if turn.waiting.vm_number not in kept]


def _decide(
    request: PlacementRequest,
    ready: HostsSnapshot,
    everywhere: HostsSnapshot,
    policy: PlacementPolicy,
) -> Decision | None:
    """Return the decision for a VM; ``None`` if it waits for a host that is not ``ready``."""
    ways: list[PlaceFunction] = [policy.place]
    if ready.restart_memory_bytes is not None:
        ways.append(partial(overfill, policy=policy))
    for place in ways:
        decision = place(request, ready)
        if decision.host is not None:
            break
        if _BUSY in ready.state:  # otherwise the result would be the same
            decision = place(request, everywhere)
            if decision.host is not None:
                return None
    return decision


def _any_in_use(cluster: str, hosts: HostsSnapshot, allowed: Bools | None = None) -> bool:
    """Return whether any host of ``cluster``, of those ``allowed``, takes VMs, regardless of its
    room.
    """
    taking = hosts.of_cluster(cluster) & hosts.in_use
    return some(taking if allowed is None else taking & allowed)


def back_off_s(attempt: int) -> float:
    """Return the delay after the ``attempt``-th failed search for a host, counted from 1."""
    return float(min(FIRST_BACK_OFF_S * 2.0 ** min(attempt - 1, 30), LONGEST_BACK_OFF_S))
