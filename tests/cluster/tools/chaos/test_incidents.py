"""Random faults in a running datacenter: their instants, their healing, and other faults."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable, Iterator
from itertools import islice
from types import SimpleNamespace

import pytest

from cluster import Datacenter
from cluster.api.connection import Connection
from cluster.runtime.clock import Clock
from cluster.tools.chaos.incidents import IncidentReport, Incidents, IncidentStep
from cluster.tools.chaos.random_faults import MOST_S, draw_faults, launched_parties
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.experiment.spec import PlannedFault, Selector
from fusion.chaos.faults.kinds import FaultKind
from tests.support.experiments.one_fault import datacenter_for

EVERY_S = 10.0
BEGAN, HEALED, SKIPPED = IncidentStep.BEGAN, IncidentStep.HEALED, IncidentStep.SKIPPED


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(datacenter_for(FaultKind.UPLINK_DOWN), seed=1) as datacenter:
        yield datacenter


def parties_of(dc: Datacenter) -> Parties:
    return launched_parties(dc._driver.world.datacenter)


def hang(host: str, at_s: float, lasts_s: float) -> PlannedFault:
    return PlannedFault("hang", FaultKind.HOST_HANG, at_s, lasts_s, Selector(names=(host,)))


def oversleeping(clock: Clock, by_s: float) -> SimpleNamespace:
    """Return a clock whose first sleep is longer, as it is when somebody advances time."""
    extra_s = [by_s]
    return SimpleNamespace(
        now=clock.now, sleep=lambda for_s: clock.sleep(for_s + (extra_s.pop() if extra_s else 0))
    )


def inject(
    dc: Datacenter,
    faults: Iterable[PlannedFault],
    *,
    for_s: float = math.inf,
    stop_s: float | None = None,
    jump_s: float = 0.0,
) -> list[tuple[int, IncidentReport]]:
    """Return each report with its second; after ``stop_s``, it is stopped as by Ctrl-C."""
    reports, zero_s = [], dc.now

    async def operation(connection: Connection) -> None:
        clock = connection.clock
        incidents = Incidents(
            connection.faults,
            oversleeping(clock, jump_s),
            parties_of(dc),
            lambda report: reports.append((round(clock.now() - zero_s), report)),
        )
        injecting = asyncio.create_task(incidents.inject(faults, EVERY_S, for_s))
        await (injecting if stop_s is None else clock.sleep(stop_s))
        injecting.cancel()
        await incidents.heal()

    dc._driver.do(operation)
    return reports


def steps(reports: list[tuple[int, IncidentReport]]) -> list[tuple[int, IncidentStep, str]]:
    return [(at_s, report.step, *report.fault.targets) for at_s, report in reports]


def test_faults_are_healed_after_their_duration_or_at_the_end(dc: Datacenter) -> None:
    faults = [hang("cna-1", 2, 3), hang("cna-2", 4, 50), hang("cna-1", 11, 3)]
    assert steps(inject(dc, faults, for_s=10)) == [
        (2, BEGAN, "cna-1"),
        (4, BEGAN, "cna-2"),
        (5, HEALED, "cna-1"),
        (10, HEALED, "cna-2"),
    ]
    assert not list(dc.faults)


def test_faults_of_others_are_neither_disturbed_nor_healed(dc: Datacenter) -> None:
    other = dc.fault("host_hang", "cna-1")
    reports = inject(dc, [hang("cna-1", 1, 9), hang("cna-2", 2, 9)], stop_s=4)
    assert steps(reports) == [(1, SKIPPED, "cna-1"), (2, BEGAN, "cna-2"), (4, HEALED, "cna-2")]
    assert other.id in reports[0][1].detail
    assert [fault.id for fault in dc.faults] == [other.id]


def test_a_refused_fault_is_skipped_and_a_hung_guest_gets_an_end(dc: Datacenter) -> None:
    dc.vms["web-1"].stop()
    hangs = [
        PlannedFault("hang", FaultKind.GUEST_HANG, at_s, 0.0, Selector(names=(vm,)))
        for at_s, vm in ((1, "web-1"), (2, "web-2"))
    ]
    reports = inject(dc, hangs, stop_s=5)
    assert steps(reports) == [(1, SKIPPED, "web-1"), (2, BEGAN, "web-2"), (5, HEALED, "web-2")]
    assert reports[1][1].fault.lasts_s == MOST_S


@pytest.mark.parametrize(("jump_s", "began_s"), [(EVERY_S - 1, [10, 10]), (EVERY_S + 1, [12, 16])])
def test_only_a_long_jump_of_time_postpones_the_rest(
    dc: Datacenter, jump_s: float, began_s: list[int]
) -> None:
    reports = inject(dc, [hang("cna-1", 1, 2), hang("cna-2", 5, 2)], for_s=20, jump_s=jump_s)
    assert [at_s for at_s, report in reports if report.step is BEGAN] == began_s


def test_a_seed_has_its_own_endless_series(dc: Datacenter) -> None:
    def first_hundred(seed: int) -> list[PlannedFault]:
        return list(islice(draw_faults(parties_of(dc), seed, EVERY_S, math.inf), 100))

    assert len(first_hundred(1)) == 100
    assert first_hundred(1) == first_hundred(1) != first_hundred(2)


@pytest.mark.seeds(1, 2)
def test_nothing_is_left_of_drawn_faults(dc: Datacenter, seed: int) -> None:
    reports = inject(dc, draw_faults(parties_of(dc), seed, EVERY_S, math.inf), stop_s=150)
    began = [it.name for _, it in reports if it.step is BEGAN and it.fault.has_duration]
    assert began
    assert sorted(it.name for _, it in reports if it.step is HEALED) == sorted(began)
    assert not list(dc.faults)
    dc.wait_until(lambda: dc.services["shop"].state == "up", timeout="3m", every=5)
