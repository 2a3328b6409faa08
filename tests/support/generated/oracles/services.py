"""Figures of services and clients against the truth."""

from __future__ import annotations

import math

from cluster.api.operations.rows import Row
from tests.support.generated.bounds import (
    BLINDING,
    DELAYING,
    ERROR_S,
    ServiceBounds,
    disturbed,
    notice_s,
    without_gateway,
)
from tests.support.generated.findings import Findings
from tests.support.generated.periods import (
    Period,
    covers,
    longest_s,
    total_s,
    widened,
    within,
    without,
)
from tests.support.generated.truth import Truth

ANSWERING = ("up", "degraded")
#: Instants of gateway and VRM differ by the time that a message takes.
_TRANSIT_S = 0.01


def check_states(findings: Findings, truth: Truth, status: Row, vrm_started_s: float) -> None:
    now_s, health = status["now_s"], status["health"]["level"]
    recently = now_s - notice_s(truth), math.nextafter(now_s, math.inf)
    blind, awaits_report = disturbed(truth, BLINDING), vrm_started_s > recently[0]
    for service in status["services"]:
        bounds, is_up = ServiceBounds(truth, service["name"]), service["state"] in ANSWERING
        shown = f"{service['name']} is {service['state']} at {now_s} s"
        if bounds.is_plainly_down(recently):
            findings.expect("state.down", not is_up and health != "ok", f"{shown}, health {health}")
        if not (awaits_report or within(bounds.possible_outages() + blind, recently)):
            findings.expect("state.up", is_up, shown)
        for leader in (it["vm"] for it in service["leaders"]):
            if covers(truth.silences(leader), recently) or bounds.lacked_quorum(leader, recently):
                findings.expect("leader", not is_up, f"{shown}, led by {leader}")


def check_lost_time(
    findings: Findings, truth: Truth, name: str, span: Period, *, lost_s: float, unmeasured_s: float
) -> None:
    bounds = ServiceBounds(truth, name)
    shown = f"{name} has {lost_s} s lost and {unmeasured_s} s unmeasured in {span}"
    if least_s := bounds.least_lost_s(span):
        outages = within(bounds.outages(), span)
        holds = lost_s + unmeasured_s >= least_s
        findings.expect("lost.least", holds, f"{shown}, but was down in {outages}")
    for oracle, figure_s, periods in (
        ("lost.most", lost_s, within(bounds.possible_outages(), span)),
        ("unmeasured.most", unmeasured_s, within(bounds.possibly_unmeasured(), span)),
    ):
        if periods != [span]:
            holds = figure_s <= total_s(periods) + _TRANSIT_S
            findings.expect(oracle, holds, f"{shown}, with causes only in {periods}")


def check_gap(findings: Findings, truth: Truth, name: str, gap_s: float, span: Period) -> None:
    """Check the longest gap of the client ``name`` in ``span``."""
    (client,) = (it for it in truth.world.datacenter.clients if it.name == name)
    error_s = client.every_s + client.time_limit_s
    silences = truth.periods(lambda guests: guests.reachable.isdisjoint(client.vms))
    shown = f"{name} has a longest gap of {gap_s} s; its VM was silent in {silences}"
    # Gaps count from the first answer of a client, and up to its last request that has ended.
    answering = truth.periods(lambda guests: not guests.reachable.isdisjoint(client.vms))
    first_s = next((from_s for from_s, to_s in answering if to_s - from_s > error_s), math.inf)
    asked = without(silences, without_gateway(truth))
    if (least_s := longest_s(within(asked, (max(span[0], first_s), span[1] - error_s)))) > ERROR_S:
        findings.expect("clients.least", gap_s >= least_s - truth.error_s, shown)
    if not client.members:  # the truth does not have the active member of a guest cluster
        causes = widened(
            silences + disturbed(truth, DELAYING | BLINDING),
            client.every_s + truth.error_s,
            error_s,
        )
        most_s = max(longest_s(within(causes, (0.0, span[1]))), error_s)
        findings.expect("clients.most", gap_s <= most_s, shown)


def check_launch(findings: Findings, truth: Truth, services: dict[str, Row], warning: str) -> None:
    for name, row in services.items():
        is_up, shown = row["state"] in ANSWERING, f"{name} is {row['state']}; warning: {warning!r}"
        findings.expect("launch", is_up != (f"{name} (" in warning), shown)
        if ServiceBounds(truth, name).has_all_it_needs():
            findings.expect("launch", is_up, shown)
