"""Error budgets: the downtime that an objective allows, and the share of it that is used."""

from __future__ import annotations

from typing import TypedDict

_DAY_S = 86_400.0

#: Period of a budget. That of a run of minutes would be used up by any failover.
PERIOD_S = 30 * _DAY_S


class ErrorBudget(TypedDict):
    """Budget of a service, with the keys that it has in all documents."""

    #: Lost time that the objective allows in the period.
    error_budget_s: float
    error_budget_period_s: float
    #: Lost time as a share of the budget; it can exceed 1.
    error_budget_used: float


def error_budget(objective: float, lost_s: float, elapsed_s: float) -> ErrorBudget:
    """Return the budget of a service that has lost ``lost_s`` within ``elapsed_s``.

    A run longer than ``PERIOD_S`` has the budget of its own length, since all its outages count.
    Files cannot have an objective of 100 %. If a message has one, any outage uses its budget up.
    """
    period_s = max(PERIOD_S, elapsed_s)
    budget_s = float(f"{(1.0 - objective) * period_s:.9g}")  # 2592, not 2591.9999999997
    used = lost_s / budget_s if budget_s > 0 else float(lost_s > 0)
    return ErrorBudget(
        error_budget_s=budget_s, error_budget_period_s=period_s, error_budget_used=used
    )


def format_used(share: float) -> str:
    """Return a used share of a budget: ``0.81 %``. Only no downtime at all is shown as 0."""
    if share < 0.00005:
        return "< 0.01 %" if share > 0 else "0 %"
    return f"{100 * share:,.2f} %"


def name_budget(period_s: float) -> str:
    """Return the name of a budget, with its period in whole days: ``30-day error budget``."""
    return f"{int(period_s / _DAY_S + 0.5)}-day error budget"


def format_budget(used: float, period_s: float, *, at_least: bool = False) -> str:
    """Return ``0.81 % of its 30-day error budget``; ``at_least`` if some time was not measured."""
    share = format_used(used)
    if at_least:
        share = "more than 0 %" if share.startswith("<") else f"at least {share}"
    return f"{share} of its {name_budget(period_s)}"
