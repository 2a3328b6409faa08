"""Comparison of runs in cells with runs of the whole datacenter. Both must give the same answers.

python -m tests.support.generated.split_and_whole failure 1 200    # or: experiment, quick, full
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from cluster.files import datacenter as datacenter_file
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.file import load as load_experiment
from cluster.tools.chaos.file.writing import fault_entry
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.survey.analysis.failures import surveyed_failures
from cluster.tools.survey.analysis.harm import Case
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.findings.confirmation import agree
from cluster.tools.survey.findings.weak_spots import weak_spots
from cluster.tools.survey.result import surveyed
from cluster.tools.survey.simulation.trials import trials
from cluster.tools.survey.survey import Survey
from fusion.cells.split import cells_of
from fusion.health.vm_fates.fates import FateKind
from fusion.hosts.chassis import with_own_links
from tests.support.experiments.small_estate import as_large_estate, as_unsplit_large_estate
from tests.support.generated.several_clusters import write_file

#: Difference that times of return may have.
WITHIN_S = 2.0

#: Parts whose failure an experiment can simulate without all clusters.
_LOCAL = ("host", "rack", "array", "array node", "datastore", "VM", "uplink")


def load(file: Path):
    return services_of(with_own_links(datacenter_file.load(str(file))))


def draw_failure(file: Path, seed: int) -> str:
    """Return a failure of a survey; each kind is as likely as any other, and deaths more so."""
    random, by_kind = Random(seed), {}
    for failure in surveyed_failures(load(file), is_quick=random.random() < 0.3):
        by_kind.setdefault((failure.part.role, failure.words), []).append(failure)
    return str(random.choice(random.choice([*by_kind.values()])))


def differences_of_failures(file: Path, *names: str, within_s: float = WITHIN_S) -> list[str]:
    """Return what differs in the trial of one failure, or of two that are 5 s apart."""
    datacenter = load(file)
    by_name = {str(it): it for it in surveyed_failures(datacenter, is_quick=False)}
    failures = tuple((2.0 + 5.0 * place, by_name[name]) for place, name in enumerate(names))
    results = []
    for splits in (True, False):
        with trials(datacenter, str(file), 1, splits=splits) as run:
            results += run.run([Case(failures, run.lasts_s)])
    split, whole = results
    found = list(_differences_of_fates(split.fates, whole.fates, within_s))
    if not agree(split, whole, within_s):
        found.append(f"harms: {_harms(split)} and {_harms(whole)}")
    for name in ("quorum", "lost", "silent", "from_copies", "problem"):
        if getattr(split, name) != getattr(whole, name):
            found.append(f"{name}: {getattr(split, name)} and {getattr(whole, name)}")
    return [f"{whole.case}: {text}" for text in found]


def differences_of_experiments(file: Path, seed: int, within_s: float) -> list[str]:
    """Return what differs in an experiment with one fault, which asks about the first cluster."""
    loaded = _draw_experiment(file, Random(seed))
    with as_large_estate():
        split = carry_out(loaded)
    with as_unsplit_large_estate():
        whole = carry_out(loaded)
    found = list(_differences_of_fates(_unpaused(split), _unpaused(whole), within_s))
    if split.verdict.judgement is not whole.verdict.judgement:
        found.append(f"verdicts: {split.verdict.why} and {whole.verdict.why}")
    return [f"{loaded.experiment.faults[0].name}: {text}" for text in found]


def _draw_experiment(file: Path, random: Random) -> Loaded:
    datacenter = load(file)
    failures = surveyed_failures(datacenter, is_quick=False)
    failures = [it for it in failures if it.part.role in _LOCAL]
    role = random.choice([*dict.fromkeys(it.part.role for it in failures)])
    failure = random.choice([it for it in failures if it.part.role == role])
    tree = {
        "question": "Does the split change anything?",
        "datacenter": file.name,
        "settle": "2s",
        "duration": "4m",
        "faults": [fault_entry(failure.planned(5.0, 100.0))],
        "expectations": ["downtime_s of db-1 <= 0.5s"],
    }
    path = file.with_name("experiment.yaml")
    path.write_text(json.dumps(tree), "utf-8")
    return load_experiment(str(path))


def _unpaused(evidence) -> list:
    """Return the fates of the VMs that were down, and not only paused for a move by DRS."""
    return [fate for fate in evidence.run.fates if fate.kind is not FateKind.PAUSED]


def differences_of_surveys(file: Path, within_s: float, *, is_quick: bool) -> list[str]:
    split, whole = (survey_result(file, is_quick=is_quick, splits=it) for it in (True, False))
    found = []
    singles = {it.failure: it for it in whole.singles}
    for single in split.singles:
        other = singles.pop(single.failure)
        of_fates = _differences_of_fates(single.vms, other.vms, within_s)
        found += [f"{single.failure}: {it}" for it in of_fates]
    assert not singles
    for summary in (_weak_spots, _verdicts, _causes):
        found += [f"only split: {it}" for it in summary(split) - summary(whole)]
        found += [f"only whole: {it}" for it in summary(whole) - summary(split)]
    return found


def survey_result(file: Path, *, is_quick: bool, splits: bool):
    with trials(load(file), str(file), 1, splits=splits) as run:
        survey = Survey(run, is_quick=is_quick)
        survey.try_singles()
        if not is_quick:
            survey.try_pairs()
        return surveyed(survey, weak_spots(survey)).result


def _differences_of_fates(split, whole, within_s: float) -> Iterator[str]:
    ours, theirs = ({fate.vm: fate for fate in fates} for fates in (split, whole))
    for vm in sorted(ours.keys() | theirs.keys()):
        one, other = ours.get(vm), theirs.get(vm)
        is_same = (
            one is not None
            and other is not None
            and (one.kind, one.reason, one.until) == (other.kind, other.reason, other.until)
            and (one.is_down or abs(one.downtime_s - other.downtime_s) <= within_s)
        )
        if not is_same:
            yield f"{one} and {other}"


def _harms(result) -> dict[str, tuple[float, ...]]:
    harms = ((name, it) for name, it in result.harms.items() if it.lost_s or it.stuck)
    return {name: (round(it.lost_s, 1), it.stuck, round(it.after_s, 1)) for name, it in harms}


def _weak_spots(result) -> set[tuple]:
    return {
        (tuple(part.failure for part in spot.parts), it.name, str(it.sort), it.remedy)
        for spot in result.weak_spots
        for it in spot.services
    }


def _verdicts(result) -> set[tuple]:
    return {(service.name, service.verdict.value) for service in result.services}


def _causes(result) -> set[tuple]:
    return {(it.failure, it.cause, it.remedy, it.problem) for it in result.singles}


def differences(comparison: str, file: Path, seed: int, within_s: float = WITHIN_S) -> list[str]:
    if comparison == "failure":
        return differences_of_failures(file, draw_failure(file, seed), within_s=within_s)
    if comparison == "experiment":
        return differences_of_experiments(file, seed, within_s)
    is_quick = {"quick": True, "full": False}[comparison]
    return differences_of_surveys(file, within_s, is_quick=is_quick)


def main(comparison: str, first: str, last: str) -> int:
    failed = 0
    for seed in range(int(first), int(last) + 1):
        with TemporaryDirectory() as folder:
            file = write_file(seed, Path(folder))
            datacenter = load(file)
            cells = f"{len(datacenter.clusters)} clusters in {len(cells_of(datacenter))} cells"
            found = differences(comparison, file, seed)
        print(f"seed {seed}, {cells}: {len(found)} differences", *found, sep="\n  ", flush=True)
        failed += bool(found)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
