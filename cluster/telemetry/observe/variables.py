"""Variables at the top of dashboards."""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import Variable
from cluster.telemetry.observe.queries import HERE

_HOSTS = f"fusion_vrm_host_state{{{HERE}}}"

DATACENTER = Variable("datacenter", "Datacenter", "datacenter", "fusion_vrm_clock_seconds")
HOST = Variable("host", "Host", "host", _HOSTS)
VM = Variable("vm", "VM", "vm_name", f"fusion_vm_vcpus{{{HERE}}}")

RACKS = Variable("rack", "Rack", "rack", _HOSTS, many=True, all_value=".*")
HOSTS = Variable("host", "Host", "host", f'{_HOSTS[:-1]}, rack=~"$rack"}}', many=True)
