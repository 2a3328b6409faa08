"""Colours, queries and tables about VMs that several Grafana dashboards share.

Queries are in PromQL. A ``selector`` is a list of label matchers that picks VMs, and ``HERE`` is
the matcher for the dashboard's datacenter. A ``Palette`` pairs names with colours. Grafana colours
by number, so a query returns each VM's state as its index in the palette.
"""

from __future__ import annotations

from cluster.telemetry.observe.links import TO_HOST
from cluster.telemetry.observe.panels import Colour, Palette, Unit
from cluster.telemetry.observe.queries import HERE, NOW, numbered, of_selected_hosts
from cluster.telemetry.observe.tables import Column, Table
from fusion.vms.states import VmState

_AT_REST = (VmState.STOPPED, VmState.PAUSED, VmState.HIBERNATED)
_IN_TRANSITION = (
    state for state in VmState if state not in (VmState.RUNNING, VmState.UNKNOWN, *_AT_REST)
)

#: From the best state to the worst.
VM_COLOURS: Palette = (
    (VmState.RUNNING.value, Colour.GOOD),
    *((state.value, Colour.IDLE) for state in _AT_REST),
    *((state.value, Colour.BUSY) for state in _IN_TRANSITION),
    (VmState.UNKNOWN.value, Colour.BAD),
)

#: The states, plus "frozen": halted by its host because its storage is unavailable. The state of
#: such a VM is paused, as if an operator had paused it, but it must stand out.
SHOWN_VM_STATES: Palette = (*VM_COLOURS, ("frozen", Colour.BAD))

#: Outcomes of the requests that clients send to VMs, for the dashboards' request charts.
REQUEST_OUTCOME_COLOURS: Palette = (
    ("answered", Colour.GOOD),
    ("unavailable", Colour.BAD),
    ("timed-out", Colour.WARN),
    ("not-found", Colour.IDLE),
    ("outdated", Colour.BUSY),  # answered by a stale copy of the VM, and so ignored
    ("failed", Colour.TIME),
    ("unsent", Colour.PLAIN),  # due during an outage, while the client was still waiting
)


def vm_states(selector: str) -> str:
    """Return a query for the state of each selected VM, as an index into ``SHOWN_VM_STATES``."""
    # ``fusion_vm_state`` is 1 for a VM's state, so multiplying it by an index gives that index.
    state_names = [name for name, _ in VM_COLOURS]
    index_of_state = numbered("fusion_vm_state", selector, "state", state_names)
    frozen_index = len(VM_COLOURS)
    index_if_frozen = (
        f'fusion_vm_state{{{selector}, state="paused"}} * {frozen_index}'
        f' and on (vm) fusion_vrm_vm_down{{{HERE}, reason="frozen"}}'
    )
    return f"{index_if_frozen}\nor {index_of_state}"  # the left side takes precedence


def vms_now(title: str, selector: str, absent: str) -> Table:
    """Return the table of the selected VMs. It shows the text ``absent`` if there are none."""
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
    # Only restarts on hosts in the clusters that the viewer has selected on the dashboard.
    restarted_at = of_selected_hosts(f"fusion_vrm_vm_restarted_seconds{{{selector}}}", "host")
    return Table(
        "HA restarts",
        "Each VM's last restart: which host it was lost on and why, its new host, and how long "
        "ago it happened (emulated).",
        (Column(f"{NOW} - {restarted_at}", "ago", Unit.DURATION),),
        absent="No restarts, or the VRM is not responding",
        labels=("vm_name", "source", "cause", "host"),
        order=("ago",),
        titles={"source": "lost on", "host": "restarted on"},
        links={"source": TO_HOST},
        widths={"cause": 110, "ago": 90},
    )
