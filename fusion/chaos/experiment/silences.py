"""Times for which the VMs of services gave no answer, from the requests in a run."""

from __future__ import annotations

import itertools
import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from fusion.availability.services.clients import EVERY_S
from fusion.availability.services.outages import Periods
from fusion.availability.services.spec import ServiceGroup
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import ClientResult, Run, TrafficResult
from fusion.spec import ClientSpec, Datacenter

#: Limit of the parties that a sentence names.
NAMED = 5

_ALWAYS = ((-math.inf, math.inf),)


@dataclass(frozen=True, slots=True)
class Asker:
    """Client, or VM that sends requests: when it had no answer, and when it did not ask."""

    silent: Periods
    away: Periods = ()


class Silences:
    """Times without answers of all VMs that clients or other VMs ask."""

    def __init__(self, run: Run, datacenter: Datacenter) -> None:
        self._every_s = {client.name: client.every_s for client in frequent(datacenter.clients)}
        self._clients: dict[str, list[ClientResult]] = {}
        for client in run.clients:
            if client.name in self._every_s:
                self._clients.setdefault(client.vm, []).append(client)
        self._pairs: dict[tuple[str, str], list[TrafficResult]] = {}
        for pair in run.traffic:
            self._pairs.setdefault((pair.receiver, pair.traffic), []).append(pair)
        requests = datacenter.traffic.requests
        self._pair_every_s = {(each.traffic, each.sender): each.every_s for each in requests}

    def by_vm(self) -> dict[tuple[str, str], Periods]:
        """Return the times by VM and by the traffic over which it was asked; that is empty for
        clients.
        """
        found = {
            (vm, ""): common([Asker(self._of_client(client)) for client in clients])
            for vm, clients in self._clients.items()
        }
        for (vm, over), pairs in self._pairs.items():
            askers = [
                sender_of(
                    pair.gaps,
                    self._pair_every_s[over, pair.sender],
                    away=found.get((pair.sender, ""), ()),
                )
                for pair in pairs
            ]
            # While no sender works, only clients show whether the VM does.
            found[vm, over] = common(askers, found.get((vm, ""), ()))
        return found

    def missing(self, groups: Sequence[ServiceGroup]) -> str:
        """Return a clause on requests that are missing to judge ``groups``; empty if none are."""
        asked = dict.fromkeys((vm, group.over) for group in groups for vm in group.vms)
        paused = [
            client.name
            for vm, over in asked
            for client in self._clients.get(vm, ())
            if not over and client.expected and not client.complete
        ]
        if paused:
            return f"for a time, {format_names(paused, NAMED)} sent no requests"
        unknown = [
            vm
            for vm, over in asked
            if not ((vm, over) in self._pairs if over else vm in self._clients)
        ]
        return f"no requests to {format_names(unknown, NAMED)} are known" if unknown else ""

    def _of_client(self, client: ClientResult) -> Periods:
        if not client.requests:  # they count from the moment at which the guest has booted
            return _ALWAYS
        gaps = _from_next_request(client.gaps, self._every_s[client.name])
        return [(-math.inf, client.began_s), *gaps] if client.began_s else gaps


def frequent(clients: Sequence[ClientSpec]) -> Iterator[ClientSpec]:
    """Yield the clients that ask their VM most often: others can miss an outage."""
    least_s: dict[str, float] = {}
    for each in clients:
        least_s[each.vm] = min(each.every_s + each.time_limit_s, least_s.get(each.vm, math.inf))
    return (each for each in clients if each.every_s + each.time_limit_s == least_s[each.vm])


def sender_of(gaps: Periods, every_s: float, away: Periods) -> Asker:
    """Return a VM that sends requests, and has ``gaps`` between answers. A gap that begins when it
    returns follows no answer, so it counts from then on.
    """
    silent = list[tuple[float, float]]()
    for from_s, to_s in gaps:
        back_s = (at_s for _, at_s in away if abs(from_s - at_s) <= every_s + EVERY_S)
        silent.append((min(next(back_s, from_s + every_s), to_s), to_s))
    return Asker(silent, away)


def _from_next_request(gaps: Periods, every_s: float) -> Periods:
    """Return ``gaps``, which begin with the last answer, from the next request on."""
    return [(from_s + every_s, to_s) for from_s, to_s in gaps if from_s + every_s < to_s]


def common(askers: Sequence[Asker], otherwise: Periods = ()) -> Periods:
    """Return when none of ``askers`` that asked had an answer. While none of them asked,
    ``otherwise`` counts.
    """
    away = _shared([_joined(asker.away) for asker in askers])
    without = _shared([_joined([*asker.away, *asker.silent]) for asker in askers])
    return _joined([*_shared([without, _rest(away)]), *_shared([away, _joined(otherwise)])])


def _joined(periods: Iterable[tuple[float, float]]) -> Periods:
    """Return ``periods`` in their order, with those in one that overlap or touch."""
    found: list[tuple[float, float]] = []
    for period in sorted(periods):
        if found and period[0] <= found[-1][1]:
            found[-1] = found[-1][0], max(found[-1][1], period[1])
        else:
            found.append(period)
    return found


def _rest(periods: Periods) -> Periods:
    """Return the time outside of joined ``periods``."""
    edges = [-math.inf, *(at_s for period in periods for at_s in period), math.inf]
    return [(a, b) for a, b in zip(edges[::2], edges[1::2], strict=True) if a < b]


def _shared(several: Sequence[Periods]) -> Periods:
    """Return the time that is in each of ``several`` joined periods."""
    changes: dict[float, int] = {-math.inf: 0, math.inf: 0}
    for periods in several:
        for from_s, to_s in periods:
            changes[from_s] = changes.get(from_s, 0) + 1
            changes[to_s] = changes.get(to_s, 0) - 1
    found, count = list[tuple[float, float]](), 0
    for from_s, to_s in itertools.pairwise(sorted(changes)):
        count += changes[from_s]
        if count == len(several):
            found.append((from_s, to_s))
    return _joined(found)
