"""Links from the console to Grafana, which can start and end at any time."""

from __future__ import annotations

from urllib.parse import quote

from cluster.live.run.observer_record import observers_of, present_run
from cluster.live.run.run_state import RunState
from cluster.telemetry.observe.links import DETAILS, path
from cluster.telemetry.observe.programs import GRAFANA


def dashboards(run: RunState) -> dict[str, str]:
    """Return the addresses of *Host* and *VM* up to the name of one; none without Grafana."""
    grafana = observers_of(present_run(run.datacenter) or run).get(GRAFANA)
    if grafana is None:
        return {}
    here = f"var-datacenter={quote(run.datacenter)}"
    return {name: grafana + path(name, here, f"var-{name}=") for name in DETAILS.values()}
