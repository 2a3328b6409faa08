"""File beside the report of a simulated experiment, by which its run can be repeated."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.files.datacenter_json import from_json, record_from_json, record_to_json, to_json
from cluster.files.output_files import remove_output, write_output
from cluster.simulated.runs.provenance import Provenance, current_origin
from cluster.simulated.runs.run import RunObserver
from cluster.simulated.time.reading import reading
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.simulated.parts import extracted
from cluster.tools.chaos.simulated.settled_datacenter import settled_datacenter
from fusion.chaos.experiment.evidence import Evidence
from fusion.chaos.experiment.spec import Experiment
from fusion.errors import InvalidInput

REPETITION = "repetition.json"
_FORMAT = 1


@dataclass(frozen=True, slots=True)
class Repetition:
    """The run with faults of an experiment; it measured from ``began_s`` to ``ended_s``."""

    loaded: Loaded
    digest: str
    began_s: float
    ended_s: float
    origin: Provenance
    #: Clusters of the estate that the datacenter of ``loaded`` lacks.
    left_out_clusters: tuple[str, ...] = ()

    def run(self, observers: Sequence[RunObserver], interrupted: Callable[[], bool]) -> str:
        """Run it again from its launch on, and return its digest."""
        loaded = self.loaded
        with settled_datacenter(loaded, observers=observers, interrupted=interrupted) as settled:
            digest = settled.run(loaded.experiment, faulted=True).digest
            # The last sample in the middle of a tick may be before the end, or before a last skip.
            with reading():
                for observer in observers:
                    observer.observe(settled.world)
        return digest


def write_repetition(loaded: Loaded, evidence: Evidence, folder: Path) -> None:
    """Write the file, or remove that of an earlier report if this run cannot be repeated."""
    run = evidence.run
    if not (evidence.digest and run.samples):
        remove_output(folder / REPETITION)
        return
    launched = extracted(replace(loaded, experiment=evidence.experiment, part=evidence.part))
    tree = {
        "format": _FORMAT,
        "digest": evidence.digest,
        "exact": run.left_out is None,
        "began_s": run.began_s,
        "ended_s": run.began_s + run.samples[-1].at_s,
        **current_origin().to_json(),
        "experiment": record_to_json(launched.experiment),
        "configuration": to_json(launched.datacenter),
        "left_out_clusters": evidence.part.left_out,
    }
    write_output(folder / REPETITION, json.dumps(tree, ensure_ascii=False, allow_nan=False) + "\n")


def read_repetition(folder: Path) -> Repetition:
    """Return the repetition in the ``folder`` of a report. Raises ``InvalidInput``."""
    path = folder / REPETITION
    try:
        tree = json.loads(path.read_bytes())
        if tree["format"] != _FORMAT:
            raise InvalidInput(f"this version cannot read format {tree['format']!r}")
        experiment = record_from_json(Experiment, tree["experiment"], "experiment")
        is_exact = bool(tree.get("exact", True))  # earlier versions had no shortcuts
        return Repetition(
            Loaded(str(path), experiment, from_json(tree["configuration"]), is_exact=is_exact),
            str(tree["digest"]),
            float(tree["began_s"]),
            float(tree["ended_s"]),
            Provenance.from_json(tree),
            tuple(map(str, tree.get("left_out_clusters", ()))),
        )
    except OSError as error:
        raise InvalidInput(f"{path} cannot be read: {error.strerror}") from None
    except InvalidInput as mistake:
        raise InvalidInput(f"{path}: {mistake}") from None
    except (KeyError, TypeError, ValueError) as error:
        raise InvalidInput(f"{path}: incomplete ({type(error).__name__}: {error})") from None
