"""Periods in which a client, a host or a site didn't work, from the tables of a state history."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace
from enum import StrEnum

from cluster.telemetry.state_history.source import Source, end_of, fault_of
from fusion.chaos.faults.kinds import Extent, spec_of


class LossKind(StrEnum):
    """Kinds of losses."""

    CLIENT = "client"  # a client of a VM had no answers
    RESTART = "restart"  # a VM was lost, until it ran again
    FREEZE = "freeze"  # hosts had frozen VMs
    HOST = "host"  # a host with VMs was silent, and they stayed there
    SITE = "site"  # the datacenter had no power


@dataclass(frozen=True, slots=True)
class Loss:
    """Period in which ``name`` did not work; one that lasts ends at infinity.

    ``host`` is the host of a VM. ``key`` is that of its row, or else a number of VMs.
    """

    kind: LossKind
    name: str
    from_s: float
    to_s: float = math.inf
    host: str = ""
    key: str = ""


def together_s(source: Source) -> float:
    """Return the time within which the last reports of hosts lie that fail at one instant."""
    return 2.0 * float(source.about.get("interval", 1.0)) + 1.0


def platform_losses(source: Source) -> list[Loss]:
    """Return the losses of clients and sites."""
    return [*_gaps(source), *_site_losses(source)]


def _gaps(source: Source) -> Iterator[Loss]:
    clients = source.table("clients")
    for key, gap in source.table("gaps").items():
        client, from_s, to_s = gap["client"], gap["began"], end_of(gap["ended"])
        if source.first_answer_s(client) <= from_s < to_s and str(client) in clients:
            yield Loss(LossKind.CLIENT, clients[str(client)][0], from_s, to_s, key=key)


def _site_losses(source: Source) -> Iterator[Loss]:
    name = source.about.get("datacenter")
    for fault in map(fault_of, source.table("faults").values()):
        if spec_of(fault.kind).extent is Extent.SITE and name in fault.targets:
            yield Loss(LossKind.SITE, name, fault.from_s, fault.to_s)


def host_periods(source: Source, states: frozenset[int]) -> list[Loss]:
    """Return the periods in which hosts were in one of ``states``, with their numbers of VMs."""
    lasting: dict[int, Loss] = {}
    found = []
    for at_s, row, state, vms in source.logs.get("host_looks", ()):
        if state in states:
            host = source.about["hosts"][row]
            lasting.setdefault(row, Loss(LossKind.HOST, host, at_s, key=str(vms)))
        elif row in lasting:
            found.append(replace(lasting.pop(row), to_s=at_s))
    return [*found, *lasting.values()]
