"""The one place where a traced packet was dropped, and the cause, which can lie elsewhere."""

from __future__ import annotations

from dataclasses import replace

from fusion.networks.gateway import GATEWAY
from fusion.networks.port_states import PortStates
from fusion.networks.switching.config import NetworkConfig
from fusion.networks.switching.port_state import PortState
from fusion.networks.switching.ports import Port
from fusion.networks.switching.trace import FrameStep, Reason, Stage, Trace, split_place

#: States of a port at either end that explain a reason.
_STATES = {
    Reason.OFF: (PortState.VM_OFF,),
    Reason.PORT_DOWN: (PortState.DOWN, PortState.GROUP_DOWN),
    Reason.MIRROR_PORT: (PortState.MIRROR_ONLY,),
    **dict.fromkeys((Reason.OTHER_VLAN, Reason.NO_ROUTE), (PortState.WRONG_VLAN,)),
}


def with_one_end(leg: Trace) -> Trace:
    """Return ``leg`` without the dead ends of a flood. If it was dropped, its last step says so.

    Mirrored copies keep their steps.
    """
    steps, origins = list(leg.steps), list[int | None]()  # of copies: the step that was mirrored
    for step in steps:
        inherited = origins[step.after] if step.after >= 0 else None
        origins.append(step.after if step.stage is Stage.MIRROR else inherited)
    own = [index for index, origin in enumerate(origins) if origin is None]
    if leg.arrivals:
        end = leg.arrivals[0].step
    else:
        end = max(own, key=lambda it: (steps[it].reason is leg.reason, len(leg.way(it))))
    if leg.reason and not steps[end].reason:
        steps.append(FrameStep(steps[end].stage, steps[end].name, leg.sentence, end, leg.reason))
        end = len(steps) - 1
    way = [end]
    while steps[way[-1]].after >= 0:
        way.append(steps[way[-1]].after)
    kept = sorted([*way[1:], *(index for index, origin in enumerate(origins) if origin in way)])
    new = {old: index for index, old in enumerate([*kept, end])}
    return replace(
        leg,
        steps=tuple(steps[old]._replace(after=new.get(steps[old].after, -1)) for old in new),
        arrivals=() if leg.reason else (leg.arrivals[0]._replace(step=new[end]),),
        copies=tuple(it._replace(step=new[it.step]) for it in leg.copies if it.step in new),
    )


def explain_drop(
    config: NetworkConfig, source: Port, target: Port | None, leg: Trace, only_on: str = ""
) -> str:
    """Return a sentence such as ``Dropped at web-01: its port is closed.``

    ``leg`` is the last one, as ``with_one_end`` returns it. If the hosts at the two ends have
    different configurations, ``only_on`` is the one that has ``config``.
    """
    last, states = leg.steps[-1], PortStates(config)
    place = _place_of(last)
    for port in filter(None, (source, target)):
        state = states.of(port)
        if leg.reason is not None and state in _STATES.get(leg.reason, ()):
            if only_on and only_on != port.host:
                cause = f"{only_on} sees port {port.name} as '{state.label}'"
            elif place == port.vm:
                return f"Dropped at {place}: {state.clause}."
            else:
                cause = state.clause.replace("its", f"{port.vm}'s", 1).replace("the VM", port.vm)
            return f"Dropped at {place}, because {cause}."
    if last.stage is Stage.RULE:
        return f"Dropped at {place}: a security rule blocks it."
    if last.stage is Stage.PORT:
        return f"Dropped at {place}: {last.text}."
    return f"Dropped at {place}, because {leg.sentence}."


def _place_of(step: FrameStep) -> str:
    """Return the VM, host or switch of a step."""
    if step.stage is Stage.PHYSICAL:
        return f"switch {step.name}"
    place, _ = split_place(step.stage, step.name)
    return "the gateway" if place == GATEWAY else place
