"""Queries of panels, and the parts of PromQL that several dashboards need."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, field

#: Selectors for the selected entities, to be put between braces.
HERE = 'datacenter="$datacenter"'
IN_CLUSTERS = f'{HERE}, cluster=~"$cluster"'
IN_CLUSTERS_OR_NONE = f'{HERE}, cluster=~"$cluster|"'
ON_HOSTS = f'{HERE}, host=~"$host"'
OF_HOST = f'{HERE}, host="$host"'
OF_VM = f'{HERE}, vm_name="$vm"'
SCRAPED = 'job="fusion-$datacenter"'

#: Emulated seconds per second, from the launcher or the VRM.
CLOCK_RATE = (
    f'max(deriv({{__name__=~"fusion_(time|vrm_clock)_seconds", {HERE}}}[$__rate_interval]))'
)

#: Emulated seconds since the launch.
NOW = f'scalar(max({{__name__=~"fusion_(time|vrm_clock)_seconds", {HERE}}}))'

#: Labels with a few values, whatever the size of the datacenter.
_BOUNDED = frozenset(
    (
        *("action", "aspect", "cause", "datacenter", "direction", "level", "mechanism", "memory"),
        *("outcome", "phase", "reason", "result", "role", "severity", "state", "time", "use"),
    )
)


@dataclass(frozen=True, slots=True)
class Query:
    """An expression and the legend of its series; ``{{label}}`` is replaced by a label's value."""

    expression: str
    legend: str
    #: Takes the place of an ``expression`` with ``@`` when series are ranked. Ranking needs a
    #: subquery with ``@``, and Prometheus 2.42 can return nothing for another ``@`` within that.
    ranked_by: str = field(default="", kw_only=True)

    @property
    def labels(self) -> list[str]:
        return list(dict.fromkeys(re.findall(r"\{\{(\w+)\}\}", self.legend)))

    @property
    def is_bounded(self) -> bool:
        """Whether it has a few series in any datacenter."""
        return _BOUNDED.issuperset(self.labels)

    @property
    def by_legend(self) -> str:
        """The expression with one series for each legend.

        Other labels change when a VM moves, or when another node of the VRM becomes active.
        """
        return f"max by ({', '.join(self.labels)}) ({self.expression})"

    def limited(self, series: int, lowest: bool = False) -> str:
        """Return ``by_legend`` with those ``series`` that reach the highest values in the range.

        A plain ``topk`` chooses anew at each step, and so has any number of series.
        """
        choose, extreme = ("bottomk", "min") if lowest else ("topk", "max")
        labels = ", ".join(self.labels)
        ranked_by = self.ranked_by or self.expression
        ranks = f"{extreme}_over_time(({ranked_by})[$__range:$__interval] @ end())"
        chosen = f"{choose}({series}, {extreme} by ({labels}) ({ranks}))"
        # Each operation on all series at every step costs time, so they are filtered first.
        return f"max by ({labels}) (({self.expression})\nand on ({labels}) {chosen})"


def numbered(metric: str, selector: str, label: str, values: Sequence[str]) -> str:
    """Return an expression whose values are places in ``values``; ``metric`` is 1 for one.

    The first value is the common one. It comes last, since each ``or`` copies all series before it.
    """
    return "\nor ".join(
        f'{metric}{{{selector}, {label}="{value}"}} * {number}'
        for number, value in reversed(list(enumerate(values)))
    )


def emulated_rate(series: str, by: str = "") -> str:
    """Return the increase of counters per emulated second."""
    return per_emulated_second(f"sum by ({by}) (rate({series}[$__rate_interval]))")


def per_emulated_second(rate: str) -> str:
    """Return a ``rate`` per second of the wall clock as one per emulated second.

    A pause is a gap, with its edges: there the scrapes of two processes cover different times.
    """
    paused = f"min_over_time(fusion_time_speed{{{HERE}}}[$__rate_interval]) == 0"
    clock = f"({CLOCK_RATE} > 0 unless on () {paused})"
    return f"{rate} / on () group_left () {clock}"


def counted(series: str, by: str = "") -> str:
    """Return the increase of counters in the chosen time, over restarts and takeovers."""
    return f"round(sum by ({by}) (increase({series}[$__range])))"


def last_known(expression: str) -> str:
    """Return the last values of ``expression``, going back as far as the time range is long."""
    return f"last_over_time(({expression})[$__range:$__interval])"


def of_selected_hosts(series: str, label: str) -> str:
    """Return the ``series`` of the VRM, without those whose ``label`` names an unselected host.

    A removed host belongs to no cluster any more, so its series stay in every selection.
    """
    others = f'fusion_vrm_host_state{{{HERE}, cluster!~"$cluster"}}'
    return f"({series} unless on ({label}) {relabelled(others, label, '${1}', 'host', '(.+)')})"


def of_selected_agents(series: str) -> str:
    """Return the ``series`` of the processes that have had hosts of the selected clusters."""
    agents = f"last_over_time(fusion_host_up{{{IN_CLUSTERS}}}[$__range] @ end())"
    return f"({series} and on (instance) {agents})"


def relabelled(expression: str, label: str, value: str, source: str = "", match: str = "") -> str:
    """Return ``expression`` with ``value`` as ``label`` where ``source`` matches ``match``."""
    return f'label_replace({expression}, "{label}", "{value}", "{source}", "{match}")'
