"""Small datacenters, and the comparison of a run that skips quiet time with the exact one."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from operator import attrgetter
from typing import Any

import pytest

from cluster.files.datacenter.loader import NO_FILE, load
from cluster.simulated.runs.changes import in_order
from cluster.simulated.runs.journal import Journal, JournalEntry
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.run import RunRequest, run
from cluster.tools.branches.texts.changes import changes_of
from cluster.tools.branches.texts.scene import Scene
from fusion.spec import Datacenter

#: Difference of instants and durations that counts as none.
EQUAL_S = 0.01

_VM = {"vcpus": 2, "mhz": 2000, "memory": "2GiB", "boot": "4s"}
_HOST = {"name": "h{}", "count": 3, "cores": 8, "mhz": 2000, "memory": "32GiB", "boot": "50s"}
_WAVE = {"kind": "sine", "mean": 45, "amplitude": 40, "period": "7m", "phase": "spread"}
_BURSTS = {"kind": "bursts", "base": 5, "peak": 100, "mean_gap": "1m", "mean_burst": "1m"}

#: Two VMs on different hosts, and nothing else.
BARE: dict[str, Any] = {
    "hosts": [{**_HOST, "boot": "0s"}],
    "vms": [{**_VM, "name": f"db-{number}", "initial_host": f"h{number}"} for number in (1, 2)],
}

#: Loads that change, a distributed switch, traffic and a service.
SHOP: dict[str, Any] = {
    "datacenter": "shop",
    "hosts": [_HOST],
    "vms": [
        {**_VM, "name": "web-{}", "count": 2, "workload": _WAVE},
        {**_VM, "name": "db", "workload": _BURSTS},
    ],
    "traffic": [{"name": "sql", "from": "web-{}", "to": "db", "port": 5432, "every": "3s"}],
    "clients": [{"vms": ["web-{}"], "every": "3s"}],
    "services": [{"name": "shop", "needs": [{"any": "web-*"}, {"any": "db", "over": "sql"}]}],
}

#: Each host has room for one VM, so that those of a dead host wait for its repair.
FULL = {**SHOP, "hosts": [{**_HOST, "memory": "3GiB", "dom0": "none"}]}

#: A standby VRM and a pair of arrays.
PAIRED = {**SHOP, "vrm": {"standby": True}, "storage": {"standby": True}}

#: A VM with a standby.
PROTECTED = {
    **SHOP,
    "vms": [
        SHOP["vms"][0],
        {**_VM, "name": "db", "fault_tolerance": {"interval": "500ms", "timeout": "2s"}},
    ],
}

#: Balancing, which has something to do only when a host returns.
BALANCED = {
    **SHOP,
    "clusters": [{"name": "default", "drs": {"interval": "150s"}}],
    "vms": [
        {**_VM, "name": "web-{}", "count": 5, "workload": {"kind": "constant", "percent": 80}},
        {**_VM, "name": "db", "workload": {"kind": "constant", "percent": 80}},
    ],
    "traffic": [{"name": "sql", "from": "web-1", "to": "db", "port": 5432, "every": "3s"}],
    "clients": [{"vms": ["web-1", "web-2"], "every": "3s"}],
    "services": [],
}


def described(tree: dict[str, Any]) -> Datacenter:
    return load(NO_FILE, replaced=tree)


def request_with(tree: dict[str, Any], for_s: float, changes: dict[float, str]) -> RunRequest:
    """Return a run with ``changes`` at instants, in the words of ``fusion branch``."""
    datacenter = described(tree)
    vms = tuple(planned.spec.name for planned in datacenter.vms)
    found = (
        change
        for at_s, text in changes.items()
        for change in changes_of(text, Scene(at_s, for_s, datacenter, vms))
    )
    return RunRequest(datacenter, for_s, changes=in_order(found))


def compare(request: RunRequest, gaps_s: float = EQUAL_S) -> tuple[RunOutcome, list[str]]:
    """Return the outcome with skipping, and all in which it differs from the exact run.

    The outages that clients measure may differ by ``gaps_s``.
    """
    exact, events = _logged(request)
    short, its = _logged(replace(request, skips_quiet=True))
    assert exact.sound, (exact.violations, exact.failure)
    assert short.sound, (short.violations, short.failure)
    figures = *_other_figures(exact, short, gaps_s), *_other_totals(exact, short)
    return short, [*_other_events(events, its), *figures]


def _logged(request: RunRequest) -> tuple[RunOutcome, dict[str, list[float]]]:
    """Return the outcome, and the instants of each event."""
    entries: list[JournalEntry] = []
    outcome = run(request, journal=Journal(entries.append))
    instants = defaultdict(list)
    for entry in entries:
        is_call = "<" in entry.what.partition(" ")[0]  # those that fail are repeated regularly
        if not is_call:
            names = [entry.facts.get(key) for key in ("kind", "host", "vm", "state", "target")]
            text = re.sub(r"\d+\.\d+", "#", entry.what)
            instants[f"{entry.party}: {text} {[*filter(None, names)]}"].append(entry.time_s)
    return outcome, instants


def _other_events(exact: dict[str, list[float]], short: dict[str, list[float]]) -> Iterator[str]:
    for what in sorted({*exact, *short}, key=lambda what: min(exact[what] + short[what])):
        if not _are_equal(exact[what], short[what]):
            yield f"{what} at {_shown(short[what])}, not {_shown(exact[what])}"


def _other_figures(exact: RunOutcome, short: RunOutcome, gaps_s: float) -> Iterator[str]:
    for (name, figures), (_, own) in zip(_figures(exact), _figures(short), strict=True):
        is_outage = name in ("longest gap", "time lost by services")
        if not _are_equal(figures, own, gaps_s if is_outage else EQUAL_S):
            yield f"{name}: {_shown(own)}, not {_shown(figures)}"


def _other_totals(exact: RunOutcome, short: RunOutcome) -> Iterator[str]:
    for name in ("hosts.utilisation", "hosts.slatah", "hosts.energy_kwh", "ready_s", "ready_share"):
        for total, own in zip(
            *(map(attrgetter(name), it.clusters) for it in (exact, short)), strict=True
        ):
            if (own or 0.0) != pytest.approx(total or 0.0, rel=0.01, abs=1e-4):
                yield f"{name}: {own}, not {total}"


def _figures(outcome: RunOutcome) -> Iterator[tuple[str, list[float]]]:
    if (seen := outcome.availability) is not None:
        ledgers = seen.read_back
        yield "failovers", [*sorted(seen.failover_s), seen.gave_up]
        yield "longest gap", [seen.longest_gap_s]
        yield "lost entries", [ledgers.lost, ledgers.lost_durable, ledgers.unread]
        yield "requests", [seen.counts.requests, seen.counts.answered, seen.counts.due]
    yield "time lost by services", [service.lost_s for service in outcome.services]
    for cluster in outcome.clusters:
        vms = sum(cluster.vm_seconds.values()) / outcome.simulated_s
        yield "states of a VM", [lasted_s / vms for lasted_s in cluster.vm_seconds.values()]
        yield "migrations", [cluster.migrations.migrations]


def _are_equal(some: list[float], others: list[float], within: float = EQUAL_S) -> bool:
    pairs = zip(some, others, strict=False)
    return len(some) == len(others) and all(abs(one - other) <= within for one, other in pairs)


def _shown(figures: list[float]) -> list[float]:
    return [round(each, 3) for each in figures]
