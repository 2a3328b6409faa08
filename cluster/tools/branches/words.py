"""Words for branches, their problems, and the VMs that end differently."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from cluster.simulated.runs.outcome import RunOutcome
from cluster.tools.branches.comparison import BranchComparison, DifferingVm
from cluster.tools.branches.differences import Difference
from cluster.tools.branches.result import BranchResult, FinalVm
from fusion.chaos.experiment.formatting import format_seconds

_IDENTITY = re.compile(r" \(i-\d+\)")
_FIGURES = re.compile(r"(;| in \d).*", re.DOTALL)
_NUMBER = re.compile(r"\d+")

#: A text before a colon is a sentence if it has so many words, and else a name.
_SENTENCE_WORDS = 4


def title(branch: BranchResult) -> str:
    """Return the name of a branch, which states its changes, and its beginning."""
    return f"{branch.name}, from {format_seconds(branch.began_s)}"


def problems(comparison: BranchComparison) -> Iterator[str]:
    """Yield phrases about requests with a problem or a warning, and about an early end."""
    yield from _problems(comparison.branch.outcome)
    if not comparison.complete:
        yield from (f"original {problem}" for problem in _problems(comparison.original.outcome))


def _problems(outcome: RunOutcome) -> Iterator[str]:
    for request in outcome.requests:
        if request.problem:
            yield f"{request} {request.problem}"
        elif request.warning:
            yield f"{request} completed {request.remarks}"
    for finding in outcome.violations:
        at = format_seconds(finding.at_s)
        yield f"ended at {at}: invariant '{finding.invariant}' was violated: {finding.text}"
    if outcome.failure is not None:
        yield f"failed at {format_seconds(outcome.failure.at_s)}: {outcome.failure.text}"
    if outcome.interrupted:
        yield f"interrupted at {format_seconds(outcome.simulated_s)}"


def sentence(event: Difference) -> str:
    """Return a differing event with its instant, and without its details: ``1m, only in the branch:
    VM db-01 is migrating from cna-03 to cna-01``.
    """
    text = _FIGURES.sub("", _IDENTITY.sub("", event.text))
    main, _, _ = text.partition(": ")
    text = main if len(main.split()) >= _SENTENCE_WORDS else text
    return f"{format_seconds(event.at_s)}, {event.where}: {text}"


def without_events(comparison: BranchComparison) -> str:
    """Return what there is to say of a branch with the same events."""
    if not comparison.complete:
        return "no events differ before the shorter run ends"
    return "no events differ" if comparison.differs else "nothing differs from the original"


def highlights(events: Sequence[Difference], most: int) -> tuple[list[str], int]:
    """Return up to ``most`` sentences about ``events``, and the number of events without one.

    They describe the first one of each VM or host, since others follow from it. Those of one time
    that differ only by numbers, such as those of names, share a sentence.
    """
    first: dict[str, Difference] = {}
    for event in events:
        first.setdefault(event.about or event.text, event)
    alike: dict[tuple[str, str], list[str]] = {}
    for event in first.values():
        text = sentence(event)
        sign = format_seconds(event.at_s), _NUMBER.sub("", text)
        alike.setdefault(sign, []).append(text)
    shown = list(alike.values())[:most]
    found = [f"{text} ({len(others)} more like it)" if others else text for text, *others in shown]
    return found, len(events) - sum(map(len, shown))


def ends(vms: Sequence[DifferingVm]) -> list[tuple[str, Sequence[DifferingVm]]]:
    """Return the VMs in another state, and those on another host, each with words for that."""
    groups = (
        ("in a different state at the end", [vm for vm in vms if not vm.only_host]),
        ("on a different host at the end", [vm for vm in vms if vm.only_host]),
    )
    return [(words, group) for words, group in groups if group]


def describe(vm: DifferingVm) -> str:
    """Return a VM with its end in the original and in the branch: ``web-01 (cna-01 → cna-02)``."""
    if vm.only_host and vm.original and vm.branch:
        return f"{vm.name} ({vm.original.host or 'no host'} → {vm.branch.host or 'no host'})"
    return f"{vm.name} ({place(vm.original)} → {place(vm.branch)})"


def place(vm: FinalVm | None) -> str:
    """Return state and host of a VM: ``running on cna-02``."""
    if vm is None:
        return "does not exist"
    return f"{vm.state} on {vm.host}" if vm.host else vm.state
