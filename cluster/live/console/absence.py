"""Reason for which a running datacenter has no console."""

from __future__ import annotations

from pathlib import Path

from cluster.live.console import token
from cluster.live.run.machines import machine_of
from cluster.live.run.run_state import RunState
from cluster.runtime.parties import BMC


def reason_of_absence(run: RunState) -> str:
    """Return why ``run`` has no address of a console, and what to do."""
    if run.phase != "up":
        return f"{run.datacenter} has no console yet; try again when it is up"
    if token.exists(Path(run.folder)):
        return f"the console does not answer; see {run.folder}/logs/console.log"
    if run.tls:
        machine = f"machine {machine_of(run, BMC)}"  # the supervisor's
        also = ", and on the machine of its launch" if run.nodes else ""
        return f"the console of {run.datacenter} runs on {machine}{also}; use it there"
    return (
        f"{run.datacenter} has no console, since an older version of fusion launched it; end it "
        "with 'fusion down' and launch it again"
    )
