"""Files of a run on other machines: fetched while it runs, and else named as missing."""

from __future__ import annotations

import tempfile
from collections import defaultdict
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from cluster.live.network.run_files import gather, logs_and_stores
from cluster.live.run.machines import far_machine_of, machines_of
from cluster.live.run.site_record import other_site
from cluster.runtime.parties import GATEWAY, LAUNCHER, VRM
from cluster.tools.support.collection.folder import LOGS, STATE, Folder
from cluster.tools.support.runs import Run


@contextmanager
def with_all_machines(run: Run, folder: Folder) -> Iterator[Run]:
    """Yield ``run`` in a folder with the logs, black boxes and databases of all its machines."""
    if run.state is None or not run.running or machines_of(run.folder) is None:
        yield run
        return
    with tempfile.TemporaryDirectory() as draft:
        for machine, why in gather(run.state, logs_and_stores(run.state), Path(draft)).items():
            folder.miss(f"machine {machine}", why)
        yield replace(run, folder=Path(draft))


def note_absent_files(
    run: Run, whole: Run, arrays: Collection[str], with_database: Collection[str], folder: Folder
) -> None:
    """Name the logs and databases that ``whole`` does not have, and where they are."""
    if site := other_site(run.folder):
        folder.miss(f"site {site}", f"it has its own run: fusion collect -d {site}")
    state = run.state
    elsewhere: dict[str, list[str]] = defaultdict(list)
    for name in state.metrics_urls if state else ():
        assert state is not None
        if name in state.nodes or (name == LAUNCHER and state.supervisor):
            continue
        has_log, machine = (
            (whole.folder / LOGS / f"{name}.jsonl").exists(),
            far_machine_of(state, name),
        )
        if machine and (whole is run or not has_log):
            elsewhere[machine].append(name)
        elif not has_log:
            folder.miss(f"{LOGS}/{name}.jsonl", "no such file; the process never ran here")
    for machine, names in elsewhere.items():
        why = f"it has the logs, black boxes and databases of {', '.join(names)}"
        folder.miss(f"machine {machine}", f"{why}; also run 'fusion collect' there")
    clients = [GATEWAY] if state and GATEWAY in state.addresses else []
    for role in (VRM, *arrays, *clients):
        if role not in with_database:
            folder.miss(f"{STATE}/{role}", "its database is not on this machine")
