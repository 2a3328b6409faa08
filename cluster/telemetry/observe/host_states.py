"""States and figures of all hosts, shared by several dashboards."""

from __future__ import annotations

from cluster.telemetry.observe.panels import FULLNESS, Colour, Palette, States, Unit
from cluster.telemetry.observe.queries import IN_CLUSTERS, OF_HOST, Query, relabelled
from cluster.telemetry.observe.tables import Column, Table
from cluster.telemetry.observe.vrm_gaps import UNKNOWN, VRM_IS_SILENT
from fusion.health.troubles import HostTrouble
from fusion.hosts.states import HostState

_NO_RECORDS = "No response from the VRM in this time range"

#: Pattern of the states of hosts that are silent, cut off or dead.
FAILED_STATES = "disconnected|isolated|faulty"

#: From the best state to the worst.
HOST_COLOURS: Palette = (
    (HostState.NORMAL.value, Colour.GOOD),
    (HostState.POWERED_OFF.value, Colour.IDLE),
    (HostState.MAINTENANCE.value, Colour.IDLE),
    (HostState.INITIALISING.value, Colour.BUSY),
    (HostState.BOOTING.value, Colour.BUSY),
    (HostState.DISCONNECTED.value, Colour.WARN),
    (HostState.ISOLATED.value, Colour.WARN),
    (HostState.FAULTY.value, Colour.BAD),
)

#: Words of the console and of ``fusion status`` for the states that metrics name differently.
_WORDS = {
    HostState.DISCONNECTED.value: "not responding",
    HostState.ISOLATED.value: HostTrouble.CUT_OFF.value,
    HostState.FAULTY.value: HostTrouble.DEAD.value,
}
WORD_COLOURS: Palette = tuple((_WORDS.get(state, state), colour) for state, colour in HOST_COLOURS)

#: As in ``fusion status``, the lack of a quorum is shown in place of the state that it causes.
SHOWN_STATES: Palette = (*WORD_COLOURS, ("no quorum", Colour.BAD))

#: Without the VRM, a timeline can only tell whether a host responds to scrapes.
TIMELINE_STATES: Palette = (*SHOWN_STATES, UNKNOWN, ("no metrics", Colour.BAD))


def with_words(expression: str) -> str:
    """Return ``expression`` with the words of ``WORD_COLOURS`` in its label ``state``."""
    for state, word in _WORDS.items():
        expression = relabelled(expression, "state", word, "state", state)
    return expression


def _series_by_state(selector: str) -> list[str]:
    """Return the series of the selected hosts for each of ``SHOWN_STATES``."""
    states = (f'fusion_vrm_host_state{{{selector}, state="{name}"}}' for name, _ in HOST_COLOURS)
    return [*states, f"fusion_vrm_host_no_quorum{{{selector}}}"]


def state_numbers(selector: str) -> str:
    """Return the states of hosts as places in ``SHOWN_STATES``. Of two, the higher one counts."""
    # The common state comes last, since each ``or`` copies all series before it.
    numbered = reversed(list(enumerate(_series_by_state(selector))))
    return "\nor ".join(f"{series} * {number}" for number, series in numbered)


def _without_vrm(hosts: str, selector: str) -> str:
    """Return places in ``TIMELINE_STATES`` for ``hosts`` while the VRM does not respond."""
    unknown, no_metrics = len(SHOWN_STATES), len(SHOWN_STATES) + 1
    responding = f"{unknown} + 0 * {hosts} and on (host) fusion_host_up{{{selector}}}"
    return f"({responding} or {no_metrics} + 0 * {hosts}) and on () {VRM_IS_SILENT}"


class _WorstHosts(Query):
    """States of hosts, limited in a way that computes nothing for each normal host at each step."""

    def limited(self, series: int, lowest: bool = False) -> str:
        of = _series_by_state(IN_CLUSTERS)
        ranks = " or ".join(
            f"max_over_time({each}[$__range] @ end()) * {number}" for number, each in enumerate(of)
        )
        worst = f"topk({series}, max by (host) ({ranks}))"
        chosen = f"and on (host) {worst}"
        others = " or ".join(f"{each} * {number}" for number, each in enumerate(of) if number)
        recorded = f"max by (host) (0 * ({of[0]} {chosen})\nor ({others}) {chosen})"
        return f"{recorded}\nor {_without_vrm(worst, IN_CLUSTERS)}"


def host_states(width: int, height: int = 8) -> States:
    """Return the panel with the states of all hosts over time."""
    return States(
        "Host states",
        "Host states according to the VRM, including hosts that are not responding. The worst "
        "state ranks highest.",
        (_WorstHosts(state_numbers(IN_CLUSTERS), "{{host}}"),),
        Unit.STATE,
        width=width,
        height=height,
        absent=_NO_RECORDS,
        states=TIMELINE_STATES,
    )


def _state_of_this_host() -> Query:
    recorded = Query(state_numbers(OF_HOST), "{{host}}")
    host = f"max by (host) (last_over_time(fusion_vrm_host_state{{{OF_HOST}}}[$__range] @ end()))"
    expression = f"{recorded.by_legend}\nor {_without_vrm(host, OF_HOST)}"
    return Query(expression, recorded.legend, ranked_by=recorded.expression)


HOST_STATE = States(
    "State",
    "The host's state according to the VRM, even while the host is not responding.",
    (_state_of_this_host(),),
    Unit.STATE,
    height=4,
    absent=_NO_RECORDS,
    states=TIMELINE_STATES,
)

HOSTS_NOW = Table(
    "Hosts",
    "Current hosts, worst state first. Click a host to open its dashboard.",
    (
        Column(state_numbers(IN_CLUSTERS), "state", states=SHOWN_STATES),
        Column(f"fusion_host_vms{{{IN_CLUSTERS}}}", "VMs"),
        *(
            Column(
                f"host:fusion_{name}_utilisation:ratio{{{IN_CLUSTERS}}}",
                title,
                Unit.RATIO,
                FULLNESS,
                bar=True,
            )
            for name, title in (("cpu", "CPU"), ("memory", "memory"), ("dom0", "Dom0"))
        ),
        Column(f"fusion_host_power_watts{{{IN_CLUSTERS}}}", "power", Unit.WATTS, decimals=0),
    ),
    width=24,
    height=7,
    absent="Neither the VRM nor any host is responding",
    labels=("host", "cluster"),
    order=("-state",),
)
