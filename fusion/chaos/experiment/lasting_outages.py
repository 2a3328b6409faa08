"""Outages that had not ended at the end of a run: figures of their length are lower bounds."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fnmatch import fnmatchcase
from itertools import chain

from fusion.availability.services.clients import own_clients
from fusion.chaos.experiment.downtime_figure import is_of_vms, matching_vms
from fusion.chaos.experiment.evidence import RUNNING, UNDER_WAY, ClientResult, Run, TrafficResult
from fusion.chaos.experiment.figures import DOWNTIME, LONGEST_OVERLOAD
from fusion.chaos.experiment.order_times import least_duration_s
from fusion.chaos.experiment.service_figures import OF_OUTAGES, matching
from fusion.chaos.experiment.spec import Condition
from fusion.chaos.experiment.unfinished_work import why_unfinished
from fusion.health.accounts.outage_account import AccountKind

_OF_FAILOVERS = ("rto_s", "detection_s", "failovers", "given_up")


@dataclass(frozen=True, slots=True)
class LastingOutage:
    """An outage that lasts at the end of the run; ``sentence`` follows its length."""

    lasts_s: float
    sentence: str
    #: Kind and name of the account that explains it, if the figure grows for as long as it lasts.
    of: tuple[AccountKind, str] | None = None


def lasting_outage(condition: Condition, run: Run) -> LastingOutage | None:
    """Return the longest outage behind the figure of ``condition`` that had not ended."""
    return max(_lasting_outages(condition, run), key=lambda outage: outage.lasts_s, default=None)


def endless_outage(condition: Condition, run: Run) -> LastingOutage | None:
    """Return the longest of these outages that only an operator ends, if no order is left."""
    if any(order.ended_s is None for order in run.orders):
        return None
    stuck = {
        (account.kind, account.name)
        for account in run.accounts
        if account.is_open and account.awaited[0].needs_operator
    }
    endless = (outage for outage in _lasting_outages(condition, run) if outage.of in stuck)
    return max(endless, key=lambda outage: outage.lasts_s, default=None)


def _lasting_outages(condition: Condition, run: Run) -> Iterator[LastingOutage]:
    lasts_s, pattern = run.lasted_s, condition.pattern or "*"
    found: Iterator[LastingOutage]
    match condition.figure:
        case "rto_s":
            found = chain(_failovers(run, lasts_s), _before_failovers(run, lasts_s))
        case "detection_s":
            found = _before_failovers(run, lasts_s)
        case "longest_gap_s":
            ours = own_clients([each for each in run.clients if fnmatchcase(each.vm, pattern)])
            found = _gaps(run, ours)
        case "traffic_longest_gap_s":
            found = _gaps(run, [each for each in run.traffic if fnmatchcase(each.sender, pattern)])
        case "orders_s":
            found = _orders(run, lasts_s)
        case figure if figure == LONGEST_OVERLOAD:
            found = (
                LastingOutage(each.host_overload_s, f"host {each.worst.name} was still overloaded")
                for each in run.shortages
                if each.host_overload_s and each.to_s >= lasts_s
            )
        case _ if is_of_vms(condition, run.services):
            found = _vms(run, pattern)
        case figure if figure in OF_OUTAGES:
            found = _services(run, figure, pattern, lasts_s)
        case _:
            found = iter(())
    return found


def _failovers(run: Run, lasts_s: float) -> Iterator[LastingOutage]:
    for each in () if run.unrecorded else run.recoveries:
        if each.given_up_s is not None:
            sentence = f"{each.vm} didn't come back, and its failover {each.outcome}"
            yield LastingOutage(each.given_up_s - each.began_s, sentence, (AccountKind.VM, each.vm))
        elif each.outcome in (UNDER_WAY, RUNNING) and not each.has_recovered:
            yield LastingOutage(lasts_s - each.began_s, f"{each.vm} didn't come back")


def _orders(run: Run, lasts_s: float) -> Iterator[LastingOutage]:
    """Yield all orders if any did not succeed, since the longest is then a lower bound."""
    if incomplete := next((each for each in run.orders if each.problem), None):
        for each in run.orders:
            state = (
                each.problem or f"completed, but the operation '{incomplete}' {incomplete.problem}"
            )
            yield LastingOutage(least_duration_s(each, lasts_s), f"the operation '{each}' {state}")


def _before_failovers(run: Run, lasts_s: float) -> Iterator[LastingOutage]:
    for each in run.lost_vms:
        sentence = f"{each.vm} was down and its failover hadn't started"
        yield LastingOutage(lasts_s - each.down_s, sentence)


def why_incomplete(condition: Condition, run: Run) -> str:
    """Return why the figure of ``condition`` is only a lower bound; empty if it is exact."""
    if condition.figure not in _OF_FAILOVERS:
        return why_unfinished(condition, run)
    if run.unrecorded:
        return run.unrecorded
    lost = () if condition.figure == "given_up" else run.lost_vms
    reasons = [f"{each.vm} is down and its failover hasn't started" for each in lost]
    if condition.figure == "failovers":
        waiting = (each.vm for each in run.recoveries if each.outcome == UNDER_WAY)
        reasons += [f"{vm}'s failover hasn't finished" for vm in waiting]
    if run.samples and run.outcomes.keys().isdisjoint(_OF_FAILOVERS):
        reasons.append("the VRM wasn't responding at the end")
    return f"{reasons[0]}; {run.advice_on_time}" if reasons else ""


def _services(run: Run, figure: str, pattern: str, lasts_s: float) -> Iterator[LastingOutage]:
    kind = "service " if figure == DOWNTIME else ""
    for each in matching(run.services, pattern):
        steps, state = each.outages, "down"
        if figure == "service_degraded_s":
            steps, state = each.degraded, "degraded"
        value_s = OF_OUTAGES[figure](each, 0.0) if figure.endswith("_s") else each.lost_s
        if steps and steps[-1].to_s >= lasts_s:
            account = (AccountKind.SERVICE, each.name)
            yield LastingOutage(value_s, f"{kind}{each.name} was still {state}", account)


def _vms(run: Run, pattern: str) -> Iterator[LastingOutage]:
    for each in matching_vms(run.downtimes, pattern):
        if each.is_down_at(run.lasted_s):
            sentence = f"VM {each.vm} was still down"
            yield LastingOutage(each.total_s(run.lasted_s), sentence, (AccountKind.VM, each.vm))


def _gaps(run: Run, parties: Iterable[ClientResult | TrafficResult]) -> Iterator[LastingOutage]:
    for each in filter(run.ends_in_gap, parties):
        from_s, to_s = each.gaps[-1]
        vm = each.vm if isinstance(each, ClientResult) else each.receiver
        sentence = f"{each.name} still had no response"
        yield LastingOutage(to_s - from_s, sentence, (AccountKind.VM, vm))
