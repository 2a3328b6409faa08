"""The steps from each state history format to the next, which ``catalog.read`` runs in order.

When readers come to rely on a new key, raise ``history_file.FORMAT`` and add the steps that fill it
in. Don't invent measurements: what a record doesn't have stays null or absent.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence

from cluster.telemetry.state_history.history_file import FORMAT
from cluster.telemetry.state_history.source import Document, Row, launch_end_s, written
from cluster.telemetry.state_history.states import VmDisplayState
from cluster.tools.console.upgrades.accounts import add_accounts
from cluster.tools.console.upgrades.events import add_takeovers
from cluster.tools.console.upgrades.services import add_service_rates, add_service_totals
from fusion.base.host_names import HostNames

_DROP_REASONS = {
    "vm-off": "Its VM is off.",
    "port-down": "Its port is closed.",
    "mirror-port": "This port only receives mirrored traffic.",
    "vlan-tag": "The port does not accept the guest's VLAN tag.",
    "ip-mac-binding": "The guest is using an address that isn't assigned to it.",
    "security-rule": "No rule allows it.",
    "other-vlan": "The receiver is in another VLAN.",
    "no-uplink": "This host has no working uplink.",
    "vlan-not-carried": "The link does not carry its VLAN.",
    "no-path": "There is no path between these switches.",
    "no-route": "There is no route between these subnets.",
    "nobody": "No port has this address.",
}


def upgrade(document: Document) -> None:
    """Bring a state history to the current format, in place."""
    for number in range(document["format"], FORMAT):
        for step in _STEPS[number]:
            step(document)
        document["format"] = number + 1


def _add_display_states(document: Document) -> None:
    """Count no VMs in the display states that didn't exist yet."""
    for row in document["counts"]:
        row[-1:-1] = [0] * (len(VmDisplayState) + 2 - len(row))


def _add_domain(document: Document) -> None:
    document["about"]["domain"] = HostNames(document["about"]["hosts"]).shared_domain


def _add_first_answers(document: Document) -> None:
    """Count each client from the end of the launch, since a booting VM has lost nothing."""
    # The last answer before a gap is up to an interval before the sample.
    first_s = written(launch_end_s(document["counts"]) - 1.0)
    clients = document["tables"].get("clients", ())
    document["facts"].setdefault("first_answers", [first_s] * len(clients))


def _add_objective_marks(document: Document) -> None:
    for spec in document["about"].get("service_specs", ()):
        spec.setdefault("has_objective", True)


def _add_migration_results(document: Document) -> None:
    for move in document["tables"].get("moves", {}).values():
        move.setdefault("result", None)


def _add_port_states(document: Document) -> None:
    """Add the MAC address, state and label to blocked ports that have only a VM and a group."""
    for settings in document["tables"].get("networks", {}).values():
        for port in settings["closed"]:
            port.extend([None, "down", "closed"][len(port) - 2 :])


def _add_trace_details(document: Document) -> None:
    """Add each step's VLAN, which only its text has, and the sentence about a dropped packet."""
    for trace in document["tables"].get("ways", {}).values():
        for step in trace["steps"]:
            vlan = re.search(r"(?:VLAN|tag) (\d+)", step["text"])
            step.setdefault("vlan", int(vlan[1]) if vlan else None)
        trace.setdefault("out_of_sync_hosts", [])
        trace.setdefault("dropped", "")
        if trace["steps"] and not (trace["reached"] or trace["dropped"]):
            reason = _DROP_REASONS.get(trace["reason"], trace["sentence"])
            trace["dropped"] = f"Dropped at {_place_of(trace['steps'][-1])}. {reason}"


def _place_of(step: Row) -> str:
    place: str = step["place"]
    if step["stage"] == "physical-switch":
        return place if place == "core" else f"switch {place}"
    detail = {"switch": r"^.* on ", "uplink": r" \S+$"}.get(step["stage"], r"\.\d+$")
    return re.sub(detail, "", place)


#: The steps that lead from a format to the next; each may use the results of those before it.
#: Versions 0.2 to 0.6 all wrote format 1, so its steps keep what a record already has.
_STEPS: Mapping[int, Sequence[Callable[[Document], None]]] = {
    1: (
        _add_display_states,
        _add_domain,
        _add_first_answers,
        _add_objective_marks,
        _add_migration_results,
        _add_port_states,
        _add_trace_details,
        add_takeovers,
        add_service_totals,
        add_accounts,
    ),
    2: (_add_display_states, add_service_rates),
}
