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
        return f"the console is not responding; see {run.folder}/logs/console.log"
    if run.tls:
        machine = f"machine {machine_of(run, BMC)}"  # the supervisor's
        also = ", and on the machine it was launched from" if run.nodes else ""
        return f"the console for {run.datacenter} runs on {machine}{also}; open it there"
    return f"{run.datacenter} has no console; call serve_console() in the program that runs it"
