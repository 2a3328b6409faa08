"""States and figures of VMs, shared by several dashboards."""

from __future__ import annotations

from cluster.telemetry.observe.links import TO_HOST
from cluster.telemetry.observe.panels import Colour, Palette, Unit
from cluster.telemetry.observe.queries import HERE, NOW, numbered, of_selected_hosts
from cluster.telemetry.observe.tables import Column, Table
from fusion.vms.states import VmState

_AT_REST = (VmState.STOPPED, VmState.PAUSED, VmState.HIBERNATED)
_OTHERS = (state for state in VmState if state not in (VmState.RUNNING, VmState.UNKNOWN, *_AT_REST))

#: From the best state to the worst.
VM_COLOURS: Palette = (
    (VmState.RUNNING.value, Colour.GOOD),
    *((state.value, Colour.IDLE) for state in _AT_REST),
    *((state.value, Colour.BUSY) for state in _OTHERS),
    (VmState.UNKNOWN.value, Colour.BAD),
)

#: A VM that its host has frozen is in the state paused, like one that an operator has paused.
SHOWN_VM_STATES: Palette = (*VM_COLOURS, ("frozen", Colour.BAD))

#: Outcomes of requests of clients.
OUTCOMES: Palette = (
    ("answered", Colour.GOOD),
    ("unavailable", Colour.BAD),
    ("timed-out", Colour.WARN),
    ("not-found", Colour.IDLE),
    ("outdated", Colour.BUSY),
    ("failed", Colour.TIME),
    ("unsent", Colour.PLAIN),
)


def vm_states(selector: str) -> str:
    """Return the states of the selected VMs as places in ``SHOWN_VM_STATES``."""
    frozen = (
        f'fusion_vm_state{{{selector}, state="paused"}} * {len(VM_COLOURS)}'
        f' and on (vm) fusion_vrm_vm_down{{{HERE}, reason="frozen"}}'
    )
    return f"{frozen}\nor " + numbered(
        "fusion_vm_state", selector, "state", [name for name, _ in VM_COLOURS]
    )


def vms_now(title: str, selector: str, absent: str) -> Table:
    """Return the table of the selected VMs."""
    return Table(
        title,
        "VMs as currently reported by their hosts. Click a VM to open its dashboard.",
        (
            Column(vm_states(selector), "state", states=SHOWN_VM_STATES),
            Column(f"fusion_vm_vcpus{{{selector}}}", "vCPUs"),
            Column(f"fusion_vm_cpu_demand_mhz{{{selector}}} * 1e6", "demand", Unit.HERTZ),
            Column(f"fusion_vm_cpu_used_mhz{{{selector}}} * 1e6", "used", Unit.HERTZ),
            Column(f"fusion_vm_memory_bytes{{{selector}}}", "memory", Unit.BYTES),
        ),
        width=24,
        height=7,
        absent=absent,
        labels=("vm_name", "host"),
        order=("-state",),
    )


def restarted_vms(selector: str) -> Table:
    """Return the table with the last restart of each selected VM."""
    restarts = of_selected_hosts(f"fusion_vrm_vm_restarted_seconds{{{selector}}}", "host")
    return Table(
        "HA restarts",
        "Each VM's last restart: which host it was lost on and why, its new host, and how long "
        "ago it happened (emulated).",
        (Column(f"{NOW} - {restarts}", "ago", Unit.DURATION),),
        absent="No restarts, or the VRM is not responding",
        labels=("vm_name", "source", "cause", "host"),
        order=("ago",),
        titles={"source": "lost on", "host": "restarted on"},
        links={"source": TO_HOST},
        widths={"cause": 110, "ago": 90},
    )
