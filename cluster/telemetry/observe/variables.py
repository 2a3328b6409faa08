"""Variables at the top of dashboards, their names in queries, and annotations on panels."""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import Annotation, Variable
from cluster.telemetry.observe.panels import Colour

#: Selectors for the selected entities, to be put between braces.
HERE = 'datacenter="$datacenter"'
ON_HOSTS = f'{HERE}, host=~"$host"'
OF_VMS = f'{HERE}, vm_name=~"$vm"'

DATACENTER = Variable(
    "datacenter", "Datacenter", "datacenter", "fusion_vrm_clock_seconds", many=False
)
RACK = Variable("rack", "Rack", "rack", f"fusion_vrm_host_state{{{HERE}}}")
HOST = Variable("host", "Host", "host", f'fusion_vrm_host_state{{{HERE}, rack=~"$rack"}}')
VM = Variable("vm", "VM", "vm_name", f"fusion_vm_state{{{ON_HOSTS}}}")

WITH_HOSTS = (DATACENTER, RACK, HOST)
WITH_VMS = (*WITH_HOSTS, VM)

#: Annotations of failures and experiments.
FAULTS = (
    Annotation(
        "Experiment",
        f"fusion_experiment_running{{{HERE}}} > 0",
        Colour.BUSY,
        "{{experiment}} is running",
    ),
    Annotation(
        "Host down",
        "max by (datacenter, host)"
        f' (fusion_vrm_host_state{{{HERE}, state=~"disconnected|isolated|faulty"}}) == 1',
        Colour.BAD,
        "{{host}} is down",
    ),
    Annotation(
        "VRM restarted",
        f'ALERTS{{{HERE}, alertname="FusionVrmRestarted", alertstate="firing"}}',
        Colour.WARN,
        "the VRM restarted",
    ),
)
