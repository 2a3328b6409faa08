"""Processes of a run whose files are not on this machine."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from functools import cache

from cluster.live.network.addresses import is_loopback
from cluster.live.run.machine import is_here
from cluster.live.run.run_state import RunState
from cluster.live.run.site_record import other_site
from cluster.runtime.parties import GATEWAY, LAUNCHER, VRM
from cluster.tools.support.collection.folder import LOGS, STATE, Folder
from cluster.tools.support.runs import Run

_is_here = cache(is_here)


def machine_of(state: RunState, party: str) -> str:
    """Return the address of the machine of ``party``; empty if that is this one."""
    address = state.addresses.get(party, "")
    for _ in range(2):  # the port of a pair may lead to that of its node
        address = state.routes.get(address, address)
    machine = address.rpartition(":")[0].strip("[]")
    return "" if not machine or is_loopback(address) or _is_here(machine) else machine


def note_absent_files(
    run: Run, arrays: Collection[str], with_database: Collection[str], folder: Folder
) -> None:
    """Name the logs and databases that this machine does not have, and where they are."""
    if site := other_site(run.folder):
        folder.miss(f"site {site}", f"it has a run of its own: fusion collect -d {site}")
    state = run.state
    elsewhere: dict[str, list[str]] = defaultdict(list)
    for name in state.metrics_urls if state else ():
        assert state is not None
        if name in state.nodes or (name == LAUNCHER and state.supervisor):
            continue
        if machine := machine_of(state, name):
            elsewhere[machine].append(name)
        elif not (run.folder / LOGS / f"{name}.jsonl").exists():
            folder.miss(f"{LOGS}/{name}.jsonl", "there is no such file; the process never ran here")
    for machine, names in elsewhere.items():
        why = f"it has the logs, black boxes and databases of {', '.join(names)}"
        folder.miss(f"machine {machine}", f"{why}; run 'fusion collect' there too")
    clients = [GATEWAY] if state and GATEWAY in state.addresses else []
    for role in (VRM, *arrays, *clients):
        if role not in with_database:
            folder.miss(f"{STATE}/{role}", "its database is not on this machine")
