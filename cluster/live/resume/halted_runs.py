"""Saving a datacenter with a supervisor, whose time cannot be paused on several machines.

Its roles are ended first, and their stores are then fetched through the relays.
"""

from __future__ import annotations

import tempfile
import time
from pathlib import Path

from cluster.live.network.run_files import all_stores, gather
from cluster.live.resume.saving import make_room, save_run
from cluster.live.run.ending import end_of, halt_is_requested, request_halt
from cluster.live.run.machines import machine_of
from cluster.live.run.process_table import alive
from cluster.live.run.run_state import RunState
from cluster.runtime.parties import BMC
from fusion.errors import FusionError, Refused

#: Wall time in which the relay ends all roles, or gives up.
_HALT_S = 40.0
_POLL_S = 0.1


def halt_and_save(run: RunState, folder: Path) -> None:
    """End all roles of ``run``, and save it as the state in ``folder``. Its relays go on.

    Raises ``Refused`` with nothing ended, and ``FusionError`` with the stores where they were.
    """
    if not alive(run.launcher):
        raise Refused(
            f"--keep: datacenter {run.datacenter} has no relay on this machine; run the command on "
            "another one"
        )
    make_room(Path(run.folder), (), folder.parent)
    with tempfile.TemporaryDirectory(dir=run.folder) as stores:
        if absent := _absent(run, gather(run, dict.fromkeys(_needed(run), ()), Path(stores))):
            nothing = "nothing has ended" if end_of(Path(run.folder)) is None else "try again later"
            raise Refused(f"--keep: {absent}; {nothing}")
        try:
            _halt(run)
            run = run.reread()  # the witness has granted its last term
            failures = gather(run, all_stores(run), Path(stores), only_ended=True)
            if absent := _absent(run, failures):
                raise FusionError(absent)
            _drop_incomplete(run, failures, Path(stores))
            save_run(Path(run.folder), folder, Path(stores))
        except (FusionError, OSError) as error:
            raise FusionError(
                f"{run.datacenter} has stopped, but is not saved: {error}; its stores stay on "
                f"their machines, so try again with 'fusion down --keep -d {run.datacenter}', or "
                "give them up without --keep"
            ) from error


def _needed(run: RunState) -> dict[str, str]:
    """Return for each machine that the state cannot do without a party that has a store there."""
    parties = {"the supervisor": BMC, **{node: node for node in run.active_nodes.values()}}
    return {machine_of(run, party): title for title, party in parties.items()}


def _absent(run: RunState, failures: dict[str, str]) -> str:
    needed = _needed(run).items()
    return "; ".join(
        f"machine {it} has the stores of {title}, and {failures[it]}"
        for it, title in needed
        if it in failures
    )


def _halt(run: RunState) -> None:
    folder = Path(run.folder)
    request_halt(folder)
    until_s = time.monotonic() + _HALT_S  # noqa: TID251 - time ends
    while halt_is_requested(folder):
        if time.monotonic() > until_s or not alive(run.launcher):  # noqa: TID251 - time ends
            raise FusionError("the relay of this machine does not answer")
        time.sleep(_POLL_S)
    if end_of(folder) is None:
        raise FusionError("Ray does not end its processes")


def _drop_incomplete(run: RunState, failures: dict[str, str], stores: Path) -> None:
    """Remove what there is of standbys whose stores are not all here; they join anew."""
    for node in (node for pair in run.nodes.values() for node in pair):
        if machine_of(run, node) in failures:
            for file in stores.glob(f"{node}/*"):
                file.unlink()
