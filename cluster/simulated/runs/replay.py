"""Repetition of a recorded run, which must have the same digest."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from cluster.simulated.runs.manifest import Manifest
from cluster.simulated.runs.outcome import RunOutcome
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.run import RunObserver, never, run
from cluster.simulated.world.world import SimulatedWorld


@dataclass(frozen=True, slots=True)
class Repeated:
    """Result of a repetition; ``identical`` where the digests are equal."""

    expected_digest: str
    outcome: RunOutcome

    @property
    def identical(self) -> bool:
        return self.expected_digest == self.outcome.digest


def repeat(
    manifest: Manifest,
    *,
    observers: Sequence[RunObserver] = (),
    interrupted: Callable[[], bool] = never,
) -> Repeated:
    """Run the request of ``manifest``, up to the end of the recorded run."""
    end = _End(manifest.simulated_s)
    outcome = run(
        manifest.request,
        observers=[end, *observers],
        interrupted=lambda: end.reached or interrupted(),
    )
    return Repeated(manifest.digest, outcome)


def differences(then: Provenance, now: Provenance) -> list[str]:
    """Return a sentence for each difference in the code and its libraries."""
    sentences = []
    if then.code != now.code:
        code = (
            f"whose code has the hash {then.code!s:.12}"
            if then.code
            else "which recorded no hash of its code"
        )
        sentences.append(f"recorded by another version, {code}; this one has {now.code!s:.12}")
    if then.commit != now.commit:
        sentences.append(f"recorded {_code(then.commit)}, replayed {_code(now.commit)}")
    elif not (then.clean and now.clean) and then.commit is not None:
        sentences.append(
            f"commit {then.commit} has uncommitted changes, or had them when the run was recorded"
        )
    for library, version in then.versions.items():
        present = now.versions.get(library, "unknown")
        if present != version:
            sentences.append(f"recorded with {library} {version}, now using {present}")
    return sentences


def _code(commit: str | None) -> str:
    return f"at commit {commit}" if commit else "by an installed package, whose commit is unknown"


class _End:
    """Detects the end of the recorded run, which may have been interrupted."""

    def __init__(self, end_s: float) -> None:
        self._end_s = end_s
        self.reached = False

    def observe(self, world: SimulatedWorld) -> None:
        self.reached = world.loop.now_s >= self._end_s
