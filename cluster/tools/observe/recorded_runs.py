"""Simulated runs that can be repeated with scrapes: records, and runs of experiments."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from cluster.simulated.runs.manifest import INPUTS, MANIFEST, read_manifest
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.replay import repeat
from cluster.simulated.runs.run import RunObserver, RunRequest
from cluster.tools.chaos.simulated.repetition import REPETITION, read_repetition


@dataclass(frozen=True, slots=True)
class RecordedRun:
    """A run of the length of ``request``. ``repeat`` returns a digest; it depends on ``files``.

    The ``experiment``, if there is one, runs from ``experiment_from_s`` on.
    """

    request: RunRequest
    digest: str
    origin: Provenance
    files: Sequence[Path]
    repeat: Callable[[Sequence[RunObserver], Callable[[], bool]], str]
    experiment: str = ""
    experiment_from_s: float = 0.0
    #: Whether it may leave out requests that are certain to succeed.
    omits_requests: bool = False
    #: Clusters of a large estate that the experiment did not simulate.
    left_out_clusters: tuple[str, ...] = ()


def is_recorded_run(folder: Path) -> bool:
    return (folder / MANIFEST).is_file() or (folder / REPETITION).is_file()


def read_recorded_run(folder: Path) -> RecordedRun:
    """Return the run in ``folder``. Raises ``InvalidInput``."""
    if not (folder / MANIFEST).is_file():
        found = read_repetition(folder)
        return RecordedRun(
            RunRequest(found.loaded.datacenter, found.ended_s),
            found.digest,
            found.origin,
            [folder / REPETITION],
            found.run,
            found.loaded.experiment.name,
            found.began_s,
            omits_requests=not found.loaded.is_exact,
            left_out_clusters=found.left_out_clusters,
        )
    manifest = read_manifest(folder)

    def run(observers: Sequence[RunObserver], interrupted: Callable[[], bool]) -> str:
        return repeat(manifest, observers=observers, interrupted=interrupted).outcome.digest

    inputs = [it for it in sorted((folder / INPUTS).rglob("*")) if "__pycache__" not in it.parts]
    return RecordedRun(
        replace(manifest.request, for_s=manifest.simulated_s),
        manifest.digest,
        manifest.origin,
        [folder / MANIFEST, *filter(Path.is_file, inputs)],
        run,
    )
