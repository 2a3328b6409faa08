"""The sentence that says where and why a traced packet was dropped."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.networks.port_states import PortStates
from fusion.networks.switching.config import NetworkConfig
from fusion.networks.switching.port_state import PortState
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import Reason, Stage, Trace

#: States of a port at either end that explain a reason.
_STATES = {
    Reason.OFF: (PortState.VM_OFF,),
    Reason.PORT_DOWN: (PortState.DOWN, PortState.GROUP_DOWN),
    Reason.MIRROR_PORT: (PortState.MIRROR_ONLY,),
    Reason.OTHER_VLAN: (PortState.WRONG_VLAN,),
}


def explain_drop(
    config: NetworkConfig,
    source: Port,
    target: Port | None,
    legs: Sequence[Trace] | str,
    only_on: str = "",
) -> str:
    """Return a sentence such as ``Dropped at web-01: its port is closed.``

    ``legs`` is the result of ``trace_packet`` for a packet that didn't arrive. If the hosts at
    the two ends have different configurations, ``only_on`` is the one that has ``config``.
    """
    if isinstance(legs, str):
        return f"No route: {legs}."
    last, states = legs[-1], PortStates(config)
    ends = [port for port in (source, target) if port is not None]
    for port in ends:
        state = states.of(port)
        if last.reason is not None and state in _STATES.get(last.reason, ()):
            if only_on and only_on != port.host:
                return f"Dropped at {only_on}, which sees port {port.name} as '{state.label}'."
            return f"Dropped at {port.vm}: {state.clause}."
    vm_of = {port.name: port.vm for port in ends}
    for step in last.steps:
        if step.reason is last.reason and step.name in vm_of:
            why = "a security rule blocks it" if step.stage is Stage.RULE else step.text
            return f"Dropped at {vm_of[step.name]}: {why}."
    return f"Dropped on the way: {last.sentence}."
