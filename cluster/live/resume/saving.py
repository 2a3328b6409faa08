"""Saving the state of a run."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from cluster.files.output_files import Unwritten, reported
from cluster.files.saved_states.folder import store_file, write_state
from cluster.files.saved_states.manifest import Manifest, Moment
from cluster.live.guest_record.folder import read_record, write_record
from cluster.live.resume import runs
from cluster.live.resume.places import locked
from cluster.live.run.disk import LEAST_FREE_BYTES, free_bytes
from cluster.live.run.launch_record import launch_record
from cluster.live.run.saved_datacenter import file_of
from cluster.live.run.site_record import other_site
from cluster.programs.data.saved import save_data
from cluster.roles.resume.catalog import stores_of
from fusion.errors import Refused
from fusion.units import format_size


def check_single_site(run: Path) -> None:
    """Raise ``Refused`` if the datacenter of a run is one of two sites."""
    if other := other_site(run):
        raise Refused(
            f"the datacenter can't be saved or resumed because it has a second site, {other}, and "
            "both states would have to match"
        )


def make_room(run: Path, stores: Iterable[str], parent: Path) -> None:
    """Create the folder of states. Raises ``Unwritten`` if a state would fill the disk, so that
    time had to stand still.
    """
    files = [file_of(run), *(store_file(run, name) for name in stores)]
    files += [Path(f"{file}-wal") for file in files]
    size_bytes = sum(file.stat().st_size for file in files if file.exists())
    free, needed = free_bytes(parent), size_bytes + LEAST_FREE_BYTES
    if free is not None and free < needed:
        raise Unwritten(
            f"the disk holding {parent} is full: {format_size(free)} free, but saving needs "
            f"{format_size(needed)}; free up space and try again"
        )
    with reported(parent):
        parent.mkdir(mode=0o700, exist_ok=True)


def save_run(
    run: Path, folder: Path, stores: Path | None = None, *, complete: bool = True
) -> Manifest:
    """Save a run that is paused or has ended as the state in ``folder``.

    Its ``stores`` and its guest record may be in a folder of their own. The stores may lack their
    last commits unless they are ``complete``. Raises ``FusionError``; a former state in ``folder``
    then remains.
    """
    check_single_site(run)
    datacenter = runs.datacenter_of(run)

    def copy_stores(draft: Path) -> Moment:
        runs.copy_stores(stores or run, stores_of(datacenter), draft)
        save_data(run, draft)
        write_record(draft, read_record(run, stores))
        moment = runs.moment_of(run)  # afterwards, so that no store has a later instant
        return replace(moment, complete=moment.complete and complete)

    make_room(run, stores_of(datacenter), folder.parent)
    with locked(folder.parent):
        return write_state(folder, datacenter, launch_record(run).inputs, copy_stores)
