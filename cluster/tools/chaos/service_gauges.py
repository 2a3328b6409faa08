"""Gauge of services: the share of their users that have an answer just now."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from fnmatch import fnmatchcase

import numpy as np

from fusion.arrays import Bools
from fusion.availability.services.answers import ServiceAnswers
from fusion.availability.services.spec import groups_of
from fusion.chaos.experiment.silences import frequent
from fusion.spec import ClientSpec, Datacenter


class ServiceGauges:
    """Calculates the gauge of all services, and of those that match each of ``patterns``.

    A VM is silent while the last request of each client that asks it often had no answer.
    """

    def __init__(
        self, datacenter: Datacenter, clients: Sequence[ClientSpec], patterns: Sequence[str]
    ) -> None:
        services = datacenter.services
        names = [service.name for service in services]
        self._names_of = {"": names} | {
            pattern: [name for name in names if fnmatchcase(name, pattern)] for pattern in patterns
        }
        self._over_traffic = {
            name for name in names if any(group.over for group in groups_of(name, services))
        }
        often = {client.name for client in frequent(clients)}
        self._clients = [(row, each.vm) for row, each in enumerate(clients) if each.name in often]
        self._requests = datacenter.traffic.requests
        self._answers = ServiceAnswers(services)
        self._since_s: dict[tuple[str, str], float] = {}

    def measure(
        self, at_s: float, unanswered: Bools, pairs: tuple[Bools, Bools] | None
    ) -> Iterator[tuple[str, float]]:
        """Yield the gauges at ``at_s``.

        ``unanswered`` are the clients ``[C]`` without an answer. ``pairs`` has the requests between
        VMs ``[N]`` without one, and those that are sent at all; None if they are unknown.
        """
        silent = {(vm, ""): True for _, vm in self._clients}
        for row, vm in self._clients:
            silent[vm, ""] &= bool(unanswered[row])
        if pairs is not None:
            silent |= self._over(*pairs, silent)
        self._since_s = {
            key: self._since_s.get(key, at_s) for key, is_silent in silent.items() if is_silent
        }
        answered = self._answers.at(at_s, self._since_s)
        for pattern, names in self._names_of.items():
            if pairs is None and self._over_traffic.intersection(names):
                continue
            key = f"service_up_share@{pattern}" if pattern else "service_up_share"
            yield key, min(answered[name].share for name in names)

    def _over(
        self, lost: Bools, sent: Bools, by_clients: Mapping[tuple[str, str], bool]
    ) -> dict[tuple[str, str], bool]:
        """Return whether VMs are silent to those that send them requests. While nobody does, only
        clients show it.
        """
        found: dict[tuple[str, str], bool] = {}
        for row in np.flatnonzero(sent).tolist():
            request = self._requests[row]
            key = (request.receiver, request.traffic)
            found[key] = found.get(key, True) and bool(lost[row])
        for request in self._requests:
            key = (request.receiver, request.traffic)
            found.setdefault(key, by_clients.get((request.receiver, ""), False))
        return found
