"""The saved state, or the former run, at which a resume begins."""

from __future__ import annotations

import os
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.files.datacenter import load
from cluster.files.datacenter.content import has_base
from cluster.files.datacenter.loader import is_path, scenarios
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.sources import read_source
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.files.datacenter.schema.present import present_date
from cluster.files.saved_states.folder import MANIFEST, SavedState, read_manifest, read_state
from cluster.files.saved_states.manifest import LaunchInputs
from cluster.live.resume import runs
from cluster.live.resume.inputs import check_policies, source_digests
from cluster.live.resume.places import (
    KEPT,
    find_state,
    is_kept,
    kept_datacenters,
    state_folder,
    states_of,
)
from cluster.live.resume.saving import check_single_site
from cluster.live.run.launch_record import launch_record
from cluster.live.run.run_folder import is_run, last_launched, launched_runs
from cluster.live.run.run_state import home
from cluster.live.run.saved_datacenter import file_of
from cluster.roles.resume import preparation
from cluster.system import shell
from cluster.system.file_names import check_accessible, has_separator
from fusion.base.names import suggestion
from fusion.base.time_status import check_new_speed
from fusion.errors import FusionError, NotFound, Refused
from fusion.hosts.automatic_packing import unpacked
from fusion.hosts.changes import as_launched
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True)
class ResumeOrigin:
    """A saved state or an earlier run, which has been read and can be resumed."""

    folder: Path
    datacenter: Datacenter
    #: Files and options of the first launch, by which a changed file is recognised.
    inputs: LaunchInputs
    #: None if ``folder`` is the folder of a run.
    state: SavedState | None = None

    @property
    def title(self) -> str:
        return self.folder.name if self.state is None else f"state {self.folder.name}"

    def at_speed(self, speed: float | None) -> ResumeOrigin:
        """Return this origin with another speed, if one is given. Raises ``InvalidInput``."""
        if speed is None:
            return self
        check_new_speed(speed)
        return replace(self, datacenter=replace(self.datacenter, speed=speed))


def find_origin(source: str, state: str, datasets: Path | None = None) -> ResumeOrigin:
    """Return the origin of a resume. Raises ``FusionError`` with nothing changed.

    ``source`` is the name of a datacenter or its file, and may be empty if there is no doubt.
    ``state`` is the name of a state, or a path; without it the origin is the last run, or the state
    ``kept`` if that is newer. For a file, it is the newest run or state of that file.
    """
    origin = _read(Path(state).absolute()) if _is_folder(state) else None
    known = kept_datacenters() if origin is None else [origin.datacenter.name]
    is_file = bool(source) and source not in known and (is_path(source) or source in scenarios())
    # The option defaults to this variable, which is no reason for a refusal.
    if datasets not in (None, Path(os.environ.get("FUSION_DATASETS", ""))) and not is_file:
        raise Refused("--datasets: a saved state already includes its traces; remove the option")
    began = present_date()
    try:
        written = load(source, datasets=datasets) if is_file else None
    except DatacenterFileError as error:
        hints = _hints_without_base(source, state, known) if known else []
        raise DatacenterFileError([*error.mistakes, *hints], error.located) from error
    name = written.name if written is not None else source or _only(known)
    if origin is None:
        of_file = _newest_of_file(source, name) if written is not None and not state else None
        origin = _read(of_file or _folder_of(name, state, known))
    if origin.datacenter.name != name:
        raise Refused(
            f"{origin.folder} belongs to datacenter {origin.datacenter.name}, not to {name}"
        )
    if written is not None:
        # A file that starts "now" gets a new date at each load. That is no change of the file.
        if began <= written.starts_at <= present_date():
            written = replace(written, starts_at=origin.datacenter.starts_at)
        _check_unchanged(source, written, origin)
    preparation.check_single_site(origin.datacenter)
    check_policies(origin.datacenter)
    return origin


def _hints_without_base(source: str, state: str, known: list[str]) -> list[str]:
    """Return the way to resume without the file ``source``, if that file depends on a base."""
    try:
        tree, _ = document.parse(read_source(source).text, source)
    except DatacenterFileError:
        return []
    if not (isinstance(tree, dict) and has_base(tree)):
        return []
    if _is_folder(state):
        names = known
    elif "datacenter" in tree:
        names = [name for name in known if name == tree["datacenter"]]
    else:
        names = [name for name in known if _was_launched_from(source, name, state)]
    name = names[0] if len(names) == 1 else "NAME"
    command = shell.join(["fusion", "up", name, "--resume", *(["--state", state] if state else [])])
    return [f"to resume the datacenter as it was, without {source} and its base: {command}"]


def _was_launched_from(source: str, datacenter: str, state: str) -> bool:
    """Return whether ``datacenter`` can be resumed, and was launched from the file ``source``."""
    try:
        origin = _read(_folder_of(datacenter, state, [datacenter]))
    except FusionError:
        return False
    return _is_same_file(origin.inputs, source)


def _is_same_file(inputs: LaunchInputs, source: str) -> bool:
    file = next(iter(inputs.source), None)  # its bases follow
    return file is not None and Path(file).resolve() == Path(source).resolve()


def _newest_of_file(source: str, datacenter: str) -> Path | None:
    """Return the newest run or state of ``source``, if others have launched ``datacenter`` since.

    Files share a name through ``base``. A file that was moved is known by its content.
    """
    digests = list(source_digests(source).values())

    def is_own(inputs: LaunchInputs) -> bool:
        has_same_bytes = bool(digests) and digests == list(inputs.source.values())
        return has_same_bytes or _is_same_file(inputs, source)

    launched = launched_runs(home() / datacenter)
    if launched and is_own(launch_record(launched[-1]).inputs):
        return None
    own = (run for run in launched if is_own(launch_record(run).inputs))
    # At one instant, a state of ``down --keep`` is the last, and a run is newer than other states.
    found = [(run.name, runs.moment_of(run).at_s, 1, run) for run in own]
    for state in states_of(datacenter):
        with suppress(Refused):  # nothing says whose it is
            if is_own((manifest := read_manifest(state)).launch):
                rank = 2 if is_kept(state) else 0
                found.append((manifest.moment.run, manifest.moment.at_s, rank, state))
    return max(found)[-1] if found else None


def _is_folder(state: str) -> bool:
    """Return whether the value of ``--state`` is a path, and not the name of a state."""
    return has_separator(state) or state in (".", "..")


def _only(names: list[str]) -> str:
    """Return the only datacenter that can be resumed. Raises ``FusionError`` otherwise."""
    if not names:
        raise NotFound("no datacenter has run yet; launch one without --resume")
    if len(names) > 1:
        raise Refused(f"several datacenters can be resumed ({', '.join(names)}); specify one")
    return names[0]


def _folder_of(datacenter: str, state: str, known: list[str]) -> Path:
    """Return the state of that name, or else the newer of the last run and the state ``kept``."""
    if datacenter not in known:
        hint = suggestion(datacenter, known, "launch it without --resume")
        raise NotFound(f"there is no earlier run and no saved state of {datacenter}; {hint}")
    if state:
        return find_state(datacenter, state)
    if (folder := _default_folder(datacenter)) is None:
        raise Refused(f"there is no earlier run of {datacenter}; choose a saved state with --state")
    return folder


def _default_folder(datacenter: str) -> Path | None:
    run, kept = last_launched(home() / datacenter), state_folder(datacenter, KEPT)
    return kept if kept in states_of(datacenter) and (run is None or _is_newer(kept, run)) else run


def _is_newer(state: Path, run: Path) -> bool:
    """Return whether ``state`` was saved at the end of ``run``, or later."""
    try:
        saved = read_manifest(state).moment
    except Refused:
        # A damaged state is chosen, and then refused, unless the run was launched after it.
        # Otherwise the resume would silently go back to older data.
        manifest = state / MANIFEST
        changed_s = (manifest if manifest.exists() else state).stat().st_mtime
        return changed_s >= file_of(run).stat().st_mtime
    return (saved.run, saved.at_s) >= (run.name, runs.moment_of(run).at_s)


def _read(folder: Path) -> ResumeOrigin:
    """Return the saved state or the run in ``folder``. Raises ``FusionError``."""
    if not folder.is_dir():
        check_accessible(folder)
        raise NotFound(f"--state: folder '{folder}' not found")
    if not is_run(folder) or (folder / MANIFEST).exists():
        state = read_state(folder)
        return ResumeOrigin(folder, state.datacenter, state.manifest.launch, state)
    check_single_site(folder)
    runs.check_one_machine(folder)
    try:
        return ResumeOrigin(folder, runs.datacenter_of(folder), launch_record(folder).inputs)
    except FusionError as error:
        raise Refused(
            f"{file_of(folder)} is missing, damaged or from a newer version of fusion; use that "
            "version, or choose a saved state with --state"
        ) from error


def _check_unchanged(source: str, written: Datacenter, origin: ResumeOrigin) -> None:
    """Raise ``Refused`` unless the file ``source`` describes the datacenter of ``origin``."""
    launched = unpacked(as_launched(origin.datacenter))
    if written == replace(launched.with_hosts(launched.first_hosts), speed=written.speed):
        return
    # The same bytes are enough: options of the launch, or another version, may have made a
    # different datacenter from them.
    digests = list(source_digests(source).values())
    if digests and digests == list(origin.inputs.source.values()):
        return
    folder = origin.folder
    which = (
        "" if folder == _default_folder(launched.name) else f" --state {shell.join([str(folder)])}"
    )
    if origin.inputs.source and not _is_same_file(origin.inputs, source):
        raise Refused(
            f"{origin.title} of {launched.name} was launched from "
            f"{next(iter(origin.inputs.source))}, not from {source}; resume it with 'fusion up "
            f"{launched.name} --resume{which}', or launch {source} without --resume"
        )
    changed = f"{source} or its base" if len(digests) > 1 else source
    raise Refused(
        f"{changed} has changed since {launched.name} was launched, and a datacenter can't be "
        f"changed when it's resumed; resume it as it was with 'fusion up {launched.name} "
        f"--resume{which}', or launch the file without --resume"
    )
