"""Panel with the states of all hosts over time, shared by several dashboards."""

from __future__ import annotations

from cluster.telemetry.observe.panels import Colour, States, Unit, state_queries
from cluster.telemetry.observe.variables import ON_HOSTS
from fusion.hosts.states import HostState

_COLOURS = {
    HostState.POWERED_OFF: Colour.IDLE,
    HostState.BOOTING: Colour.BUSY,
    HostState.INITIALISING: Colour.BUSY,
    HostState.NORMAL: Colour.GOOD,
    HostState.MAINTENANCE: Colour.IDLE,
    HostState.DISCONNECTED: Colour.WARN,
    HostState.ISOLATED: Colour.WARN,
    HostState.FAULTY: Colour.BAD,
}


def host_states(width: int) -> States:
    """Return the panel, ``width`` columns wide."""
    numbers = {state.value: number for number, state in enumerate(_COLOURS)}
    return States(
        "States of hosts",
        "State of every selected host over time in the VRM's records, also while it is silent.",
        (state_queries("fusion_vrm_host_state", ON_HOSTS, ("host",), numbers),),
        Unit.STATE,
        width=width,
        states=tuple((state.value, colour) for state, colour in _COLOURS.items()),
    )
