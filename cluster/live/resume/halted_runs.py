"""Saving a datacenter with a supervisor, whose time cannot be paused on several machines.

Its roles are ended first, and their stores are then fetched through the relays.
"""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from pathlib import Path

from cluster.files.saved_states.folder import store_file
from cluster.live.actors.stores import LiveStores
from cluster.live.network.guest_journals import gather_record
from cluster.live.network.run_files import COPIES, all_stores, gather
from cluster.live.resume.inputs import policy_files
from cluster.live.resume.saving import make_room, save_run
from cluster.live.run.ending import end_of, halt_is_requested, remove_halt_request, request_halt
from cluster.live.run.machines import machine_of
from cluster.live.run.process_table import alive
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.roles.active_standby import term_store
from cluster.roles.resume.pairs import roles_without_data
from cluster.runtime.parties import BMC
from cluster.runtime.policies.files import stored_copy
from fusion.errors import FusionError, Refused

#: Wall time in which the relay ends all roles, or gives up.
_HALT_S = 40.0
_POLL_S = 0.1


def halt_and_save(run: RunState, folder: Path) -> None:
    """End all roles of ``run``, and save it as the state in ``folder``. Its relays go on.

    Raises ``Refused`` with nothing ended, and ``FusionError`` with the stores where they were.
    """
    own = Path(run.folder)
    is_halted = end_of(own) is not None
    if not is_halted and not alive(run.launcher):
        remedy = "wait for a new one" + (", or run the command on another machine" * bool(run.tls))
        raise Refused(f"--keep: datacenter {run.datacenter} has no relay on this machine; {remedy}")
    make_room(own, (), folder.parent)
    with tempfile.TemporaryDirectory(dir=own) as stores:
        needed = {} if is_halted else dict.fromkeys(_needed(run), ())
        if absent := _absent(run, gather(run, needed, Path(stores))):
            raise Refused(f"--keep: {absent}; nothing was stopped")
        try:
            if alive(run.launcher):
                _halt(run)
                run = run.reread()
            failures = gather(run, all_stores(run), Path(stores), only_ended=True)
            run = replace(run, active_nodes=run.active_nodes | _holders(Path(stores)))
            if absent := _absent(run, failures):
                raise FusionError(absent)
            _drop_incomplete(run, failures, Path(stores))
            if lost := roles_without_data(load_datacenter(own), LiveStores(Path(stores))):
                raise FusionError(f"no responding machine has the data for {', '.join(lost)}")
            gather_record(run, Path(stores))
            # A machine whose folder had to be copied may have lost its power.
            save_run(own, folder, Path(stores), complete=not any(own.glob(f"{COPIES}/*")))
        except (FusionError, OSError, KeyboardInterrupt) as error:
            state = "may have stopped" if end_of(own) is None else "has stopped"
            raise FusionError(
                f"{run.datacenter} {state}, but wasn't saved: "
                f"{str(error) or 'the command was interrupted'}. Its stores are still on their "
                f"machines, so try again with 'fusion down --keep -d {run.datacenter}', or "
                "discard them with 'fusion down'. If a machine's relay has exited, first copy its "
                f"folder {own.name} to {own / COPIES}/ADDRESS"
            ) from error
        finally:
            remove_halt_request(own)  # a later relay would halt the datacenter unattended


def absent_policies(run: Path) -> Iterator[str]:
    """Yield a sentence for each policy that a resume needs, and that only another machine has."""
    for file in policy_files(load_datacenter(run)):
        if not file.is_file() and (copy := stored_copy(run, file)).is_file():
            yield f"to resume on this machine, you need the policy {file}; copy it from {copy}"


def _holders(stores: Path) -> dict[str, str]:
    """Return the active node of each pair from the witness; relays may miss the last term."""
    if not store_file(stores, term_store.NAME).exists():
        return {}
    with closing(term_store.TermStore.open(LiveStores(stores))) as terms:
        return {pair: term.holder for pair, term in terms.read().items() if term.holder}


def _needed(run: RunState) -> dict[str, str]:
    """Return the needed machines, each with a party whose store it has."""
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
            raise FusionError("this machine's relay is not responding")
        time.sleep(_POLL_S)
    if end_of(folder) is None:
        raise FusionError("Ray failed to stop its processes")


def _drop_incomplete(run: RunState, failures: dict[str, str], stores: Path) -> None:
    """Remove what there is of standbys whose stores are not all here; they join anew."""
    for node in (node for pair in run.nodes.values() for node in pair):
        if machine_of(run, node) in failures:
            for file in stores.glob(f"{node}/*"):
                file.unlink()
