"""Loads an experiment file or a packaged experiment, with its datacenter."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, NamedTuple

from cluster.files import datacenter as datacenter_file
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.loader import MAX_FILE_BYTES, is_path, scenarios, source_files
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.reading.lines import WrittenFile
from cluster.files.datacenter.reading.similar_files import hint_for_missing, with_ending
from cluster.files.datacenter.reading.sources import name_of_file
from cluster.files.datacenter.reading.text import read_text
from cluster.files.datacenter.schema.mistakes import (
    DatacenterFileError,
    did_you_mean,
    sentences,
)
from cluster.files.datacenter.schema.readers import Flaw, Unreadable
from cluster.files.datacenter.schema.schema import LATER_NAMES, DatacenterFile
from cluster.system.file_names import backslash_hint, check_accessible
from cluster.tools.chaos.experiments import experiments, packaged_folder
from cluster.tools.chaos.file.checks import check
from cluster.tools.chaos.file.expansion import checks_of, expand
from cluster.tools.chaos.file.full_names import with_full_names
from cluster.tools.chaos.file.mistakes import EXAMPLES, TO_THE_END, ExperimentFileError
from cluster.tools.chaos.file.schema import ExperimentFile
from cluster.tools.chaos.file.stand_ins import with_stand_ins
from fusion.chaos.experiment.estate_part import WHOLE, EstatePart
from fusion.chaos.experiment.spec import Experiment
from fusion.chaos.faults.kinds import Extent
from fusion.chaos.faults.plan import random_plan
from fusion.errors import InvalidInput
from fusion.hosts.chassis import with_own_links
from fusion.settings.programs import CheckSpec
from fusion.spec import Datacenter, PresentDatacenter

#: Keys that datacenter files do not have.
_OWN_KEYS = ExperimentFile.key_names() - DatacenterFile.key_names()


class Running(NamedTuple):
    """The file or scenario of a running datacenter, and that datacenter with its present hosts."""

    source: str
    present: PresentDatacenter


@dataclass(frozen=True, slots=True)
class Loaded:
    """An experiment and its datacenter, in which the experiment has ``replaced`` values.

    ``source`` is the name that the operator gave, and ``options`` are those of the command line
    that changed the datacenter. ``datasets`` is the folder with its traces, if not beside its file.
    The seed of the datacenter decides its properties, that of the experiment the course of a run.
    Its programs and ``checks`` run only with ``run_programs``, the consent of the user.
    """

    source: str
    experiment: Experiment
    datacenter: Datacenter
    replaced: dict[str, Any] = field(default_factory=dict)
    options: tuple[str, ...] = ()
    datasets: Path | None = None
    checks: tuple[CheckSpec, ...] = ()
    run_programs: bool = False
    #: Whether a simulation takes no shortcuts.
    is_exact: bool = False
    #: Clusters that a simulation launches; see ``simulated.parts``.
    part: EstatePart = WHOLE

    def with_seed(self, seed: int) -> Loaded:
        """Return the experiment under another seed, in the same datacenter."""
        return replace(self, experiment=replace(self.experiment, seed=seed))


def experiment_text(source: str) -> str:
    """Return the text of a file or of a packaged experiment. Raises ``ExperimentFileError``."""
    return _read(source)[0]


def load(
    source: str,
    *,
    seed: int | None = None,
    datasets: Path | None = None,
    inside: Running | None = None,
    platform: str | None = None,
) -> Loaded:
    """Return the experiment in a file, or the packaged one of that name, under ``seed`` if given.

    The running datacenter ``inside`` takes the place of the one that it names, and ``platform``
    that of the key in both files. Raises ``DatacenterFileError`` with all mistakes in the file and
    in its datacenter.
    """
    text, folder = _read(source)
    if not text.strip():
        raise ExperimentFileError(
            [f"{source} is empty; start with, for example, experiment: first"]
        )
    document.parse(text, source)  # mistakes in the syntax have their lines already
    with WrittenFile(source, "" if folder is None else text).adding_lines():
        loaded = _checked(source, text, folder, datasets, inside, platform=platform)
    return loaded if seed is None else loaded.with_seed(seed)


def _checked(
    source: str,
    text: str,
    folder: Path | None,
    datasets: Path | None,
    inside: Running | None,
    *,
    platform: str | None,
) -> Loaded:
    mistakes = Mistakes()
    file = _validate(text, source, mistakes)
    if platform is not None:
        file = file.changed(platform=platform)
    if datasets is None and file.datasets is not None:
        datasets = (folder or Path()) / file.datasets
    try:
        datacenter_source = inside.source if inside else _datacenter_of(file, folder)
        datacenter = _datacenter(file, datacenter_source, datasets)
    except ExperimentFileError as error:
        expand(file, "", {}, mistakes)
        raise ExperimentFileError([*mistakes.sentences, *error.mistakes], error.located) from None
    if inside and inside.present.host_history and "hosts" not in file.replaced():
        datacenter = datacenter.with_hosts(inside.present.hosts)
        datacenter = replace(datacenter, network=inside.present.network)  # it has their cables
    sources = {Path(source).name: _sha256(text)}
    for each in source_files(datacenter_source):
        if each.folder is not None:
            name = Path(each.name).name
            sources[each.name if name in sources else name] = _sha256(each.text)
    experiment = expand(file, datacenter_source, sources, mistakes)
    experiment = with_full_names(experiment, datacenter)
    before = len(mistakes.sentences)
    checks = checks_of(file, str((folder or Path(str(packaged_folder()))).absolute()))
    check(experiment, datacenter, mistakes, [each.name for each in checks])
    if before:  # stand-ins decide which measurements fall within faults
        mistakes.sentences = [
            *mistakes.sentences[:before],
            *(each for each in mistakes.sentences[before:] if ".when: " not in each),
        ]
    if mistakes.sentences:
        raise ExperimentFileError(mistakes.sentences)
    replaced = file.replaced()
    separate = with_own_links(datacenter, may_split=_has_link_faults(experiment, datacenter))
    if separate is not datacenter and not inside and _needs_own_links(experiment):
        datacenter, replaced["hosts_per_actor"] = separate, 1
    return Loaded(
        source,
        experiment,
        replace(datacenter, seed=experiment.seed),
        replaced,
        options=() if platform is None else ("--platform", platform),
        datasets=datasets,
        checks=checks,
    )


def _has_link_faults(experiment: Experiment, datacenter: Datacenter) -> bool:
    kinds = [fault.kind for fault in experiment.faults]
    if experiment.random_faults:
        kinds += (datacenter.faults or random_plan()).kinds
    return any(kind.spec.of_links for kind in kinds)


def _needs_own_links(experiment: Experiment) -> bool:
    """Return whether faults affect whole processes, and none of them is meant to."""
    specs = [fault.kind.spec for fault in experiment.faults]
    targets_processes = any(it.of_links_or_uplinks or it.extent is Extent.PROCESS for it in specs)
    takes_machine = any(spec.extent is Extent.MACHINE for spec in specs)
    return (targets_processes or experiment.random_faults) and not takes_machine


def _datacenter(file: ExperimentFile, source: str, datasets: Path | None) -> Datacenter:
    """Return the datacenter as the experiment changes it. Mistakes in the rest of it name its own
    file.
    """
    replaced = file.replaced()
    try:
        return datacenter_file.load(source, datasets=datasets, replaced=replaced)
    except DatacenterFileError as error:
        mistakes, located = [], {}
        for each in error.mistakes:
            is_own = each not in error.located and each.startswith(tuple(replaced))
            mistakes.append(each if is_own or each.startswith(source) else f"{source}: {each}")
            if not is_own or each.startswith(source):
                located[mistakes[-1]] = error.located.get(each, mistakes[-1])
        raise ExperimentFileError(mistakes, located) from None


def _datacenter_of(file: ExperimentFile, folder: Path | None) -> str:
    """Return the packaged scenario, or the path of the datacenter file beside this one."""
    if (file.scenario is None) == (file.datacenter is None):
        what = "missing" if file.scenario is None else "cannot be combined with datacenter"
        raise ExperimentFileError(
            [
                f"scenario: {what}; specify either a packaged scenario, or datacenter with a file "
                "path"
            ]
        )
    if file.datacenter is not None:
        path = (folder or Path()) / file.datacenter
        if not path.is_file():
            check_accessible(path)
            usual = "; the path must be relative to this experiment's folder"
            hint = backslash_hint(file.datacenter) or usual
            raise ExperimentFileError([f"datacenter: {path} is not a file{hint}"])
        return str(path)
    if file.scenario not in scenarios():
        hint = did_you_mean(str(file.scenario), scenarios(), "available")
        raise ExperimentFileError(
            [f"scenario: {file.scenario!r} not found; {hint} (for a file, use the datacenter key)"]
        )
    return str(file.scenario)


def has_own_keys(tree: dict[Any, Any]) -> bool:
    """Return whether ``tree`` has keys of experiments only, or faults in a list as they have."""
    return not _OWN_KEYS.isdisjoint(tree) or isinstance(tree.get("faults"), list)


def _validate(text: str, source: str, found: Mistakes) -> ExperimentFile:
    """Return the experiment in ``text``, with stand-ins for what was added to ``found``."""
    tree, mistakes = document.parse(text, source)
    if isinstance(tree, dict) and {"hosts", "base"} & tree.keys() and not has_own_keys(tree):
        raise ExperimentFileError(
            [
                f"{source} is a datacenter file; refer to it from an experiment with datacenter: "
                f"{source}"
            ]
        )
    if isinstance(tree, dict):
        tree = {"experiment": name_of_file(source, "experiment"), **tree}
    found.sentences += mistakes
    try:
        return ExperimentFile.read(tree)
    except Unreadable as error:
        found.sentences += sentences(map(_with_place, error.flaws), tree, EXAMPLES, ExperimentFile)
        repaired = with_stand_ins(tree, [each.path for each in error.flaws])
    try:
        return ExperimentFile.read(repaired)
    except Unreadable:
        raise ExperimentFileError(found.sentences) from None


def _with_place(flaw: Flaw) -> Flaw:
    """Return ``flaw``, with a sentence of its own where the general one would not help."""
    if flaw.path[-1:] == ("lasts",) and flaw.kind == "sentence":
        sentence = f"{flaw.details['sentence']}, or {TO_THE_END}"
        return Flaw("sentence", flaw.value, {"sentence": sentence}, flaw.path)
    is_top = flaw.kind == "unknown" and len(flaw.path) == 1
    if not is_top or flaw.path[0] not in (*DatacenterFile.key_names(), *LATER_NAMES):
        return flaw
    sentence = (
        "unknown key; it belongs in the datacenter file, and an experiment cannot override it"
    )
    return Flaw("sentence", flaw.value, {"sentence": sentence}, flaw.path)


def _read(source: str) -> tuple[str, Path | None]:
    """Return the text of ``source``, and its folder if it is a file."""
    path = Path(source)
    try:
        if is_path(source):
            return read_text(path, MAX_FILE_BYTES), path.parent
    except InvalidInput as error:
        raise ExperimentFileError([f"{source} {error}"]) from None
    except OSError as error:
        hint = backslash_hint(source) or hint_for_missing(source, experiments(), error)
        raise ExperimentFileError([f"{source} cannot be read: {error.strerror}{hint}"]) from error
    if source in scenarios() and source not in experiments():
        raise ExperimentFileError(
            [
                f"{source} is a datacenter; choose an experiment from 'fusion chaos list', or "
                f"generate random faults for it with 'fusion chaos random {source} --for 10m "
                "--every 30s'"
            ]
        )
    if source not in experiments():
        file = with_ending(source)
        hint = f"did you mean {file}?" if file else did_you_mean(source, experiments(), "available")
        raise ExperimentFileError(
            [
                f"{source!r} is neither a file nor a packaged experiment; {hint} (file names must "
                "end in .yaml)"
            ]
        )
    return (packaged_folder() / f"{source}.yaml").read_text(encoding="utf-8"), None


def _sha256(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
