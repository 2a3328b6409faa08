"""The stores of a new run, made from those of a saved state or of a former run."""

from __future__ import annotations

import math
import os
import shutil
import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.files.guest_record import read_record_text, record_from_text
from cluster.files.saved_states.folder import damaged, newer, read_state, store_file
from cluster.files.saved_states.manifest import LaunchOptions, Moment
from cluster.live.actors.stores import LiveStores
from cluster.live.guest_record.folder import read_record, write_record
from cluster.live.resume import runs
from cluster.live.resume.inputs import changes_since, digests_of, policy_files
from cluster.live.resume.origin import ResumeOrigin
from cluster.live.resume.places import locked
from cluster.live.run.launch_record import LaunchRecord
from cluster.live.run.machines import machines_of
from cluster.live.run.run_state import home
from cluster.programs.data.saved import resume_run, resume_state
from cluster.roles.resume.catalog import stores_of
from cluster.roles.resume.preparation import DamagedStore, NewerStore, prepare_resume
from cluster.system.files import flush, remove_folder
from cluster.system.machine import boot_identity
from fusion.availability.guest_record.entries import RecordGap
from fusion.availability.guest_record.record import GuestRecord
from fusion.errors import Refused
from fusion.spec import Datacenter

#: Folder beside the runs in which the stores are prepared.
_DRAFT = ".resume"

#: Runs and states that a launch remembers as its origins. Older ones count as unrelated work.
_ANCESTORS = 100


@dataclass(frozen=True, slots=True)
class Restored:
    """Stores in the folder ``draft``, with the datacenter and the record of their run."""

    draft: Path
    datacenter: Datacenter
    record: LaunchRecord

    def move_to(self, run: Path) -> None:
        for entry in self.draft.iterdir():
            entry.rename(run / entry.name)


@contextmanager
def restored(origin: ResumeOrigin, options: LaunchOptions) -> Iterator[Restored]:
    """Yield the stores for a resume, whose launcher has claimed the name of the datacenter.

    ``origin`` is only read. Raises ``Refused``; stores that the block has not moved are removed.
    """
    datacenter = origin.datacenter
    draft = home() / datacenter.name / _DRAFT
    remove_folder(draft)  # of a launcher that was killed
    try:
        with _refusals(origin, draft):
            draft.mkdir(mode=0o700)
            moment = _copy(origin, draft)
            resume = prepare_resume(
                datacenter,
                LiveStores(draft),
                at_s=moment.at_s,
                origin=origin.title,
                complete=moment.complete,
                boot=boot_identity(),
            )
            guests = _guest_record_of(origin, moment)
            guests.resume_at(resume.at_s)
            write_record(draft, guests)
            for path in draft.rglob("*"):
                if _is_plain(path):
                    flush(path)  # the new run replaces its origin as the one to resume
        policies = digests_of(policy_files(datacenter))
        parent = origin.folder.name if origin.state is None else origin.state.manifest.identity
        ancestors = (*origin.inputs.ancestors, parent)[-_ANCESTORS:]
        inputs = replace(origin.inputs, options=options, policies=policies, ancestors=ancestors)
        warnings = (*changes_since(origin.inputs), *[resume.message] * resume.doubtful)
        record = LaunchRecord(
            inputs,
            boot_identity(),
            str(origin.folder),
            resume.at_s,
            warnings,
            resume.alarm_revision,
        )
        yield Restored(draft, resume.datacenter, record)
    finally:
        remove_folder(draft)


def _is_plain(path: Path) -> bool:
    """Return whether ``path`` can be opened; real programs leave links and pipes, too."""
    return not path.is_symlink() and not path.is_fifo() and os.access(path, os.R_OK)


def _copy(origin: ResumeOrigin, draft: Path) -> Moment:
    if origin.state is None:
        runs.copy_stores(origin.folder, stores_of(origin.datacenter), draft)
        resume_run(origin.folder, draft)
        return runs.moment_of(origin.folder)
    with locked(origin.folder.parent):
        manifest = read_state(origin.folder).manifest
        if manifest != origin.state.manifest:
            raise Refused(f"{origin.title} has just been replaced; try again")
        for name in manifest.stores:
            store_file(draft, name).parent.mkdir(exist_ok=True)
            shutil.copyfile(store_file(origin.folder, name), store_file(draft, name))
        resume_state(origin.folder, draft)
    return manifest.moment


def _guest_record_of(origin: ResumeOrigin, moment: Moment) -> GuestRecord:
    if origin.state is not None:
        return record_from_text(read_record_text(origin.folder), moment.at_s)
    record = read_record(origin.folder)
    is_on_one_machine = machines_of(origin.folder) is None
    if not (record.hosts_of and is_on_one_machine and moment.complete):
        record.add(RecordGap(-math.inf, moment.at_s, "journals of the former run are missing"))
    return record


@contextmanager
def _refusals(origin: ResumeOrigin, draft: Path) -> Iterator[None]:
    try:
        yield
    except NewerStore as error:
        raise newer(origin.folder, str(error)) from error
    except (OSError, sqlite3.OperationalError) as error:
        reason = getattr(error, "strerror", None) or error
        raise Refused(f"{origin.title} cannot be copied to {draft.parent} ({reason})") from error
    except (DamagedStore, sqlite3.DatabaseError) as error:
        raise damaged(origin.folder, str(error)) from error
