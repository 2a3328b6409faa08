"""Events in which a branch differs from its original."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass

from cluster.runtime.parties import VRM
from cluster.simulated.runs.journal import WORLD, JournalEntry
from fusion.chaos.experiment.formatting import format_seconds

#: Events are the same one if they are at most this far apart: latencies vary by less.
SAME_S = 0.05
#: An event that is later or earlier by more than this counts as another one.
SHIFTED_S = 10.0

#: Names in some scripts have marks, which are no letters for ``re``.
_WORD = re.compile(r"[\w.:\x80-\U0010ffff-]*[\w\x80-\U0010ffff]")
_NUMBER = re.compile(r"\d[\d.,]*")


@dataclass(frozen=True, slots=True)
class Difference:
    """An event that only one run has, or both at different instants; the other has ``None``.

    ``about`` is the VM, host or other party that it affects; empty if it is about none.
    """

    text: str
    about: str
    original_s: float | None
    branch_s: float | None

    @property
    def at_s(self) -> float:
        """The instant from which the runs differ by it."""
        return min(at_s for at_s in (self.original_s, self.branch_s) if at_s is not None)

    @property
    def where(self) -> str:
        if self.branch_s is None:
            return "only in the original"
        if self.original_s is None:
            return "only in the branch"
        later_s = self.branch_s - self.original_s
        return f"{format_seconds(abs(later_s))} {'later' if later_s > 0 else 'earlier'}"


def differences(
    original: Iterable[JournalEntry], branch: Iterable[JournalEntry], names: Collection[str] = ()
) -> list[Difference]:
    """Return the differences in their order.

    Two events are equal if they have one kind, and are about the same hosts and VMs. ``names`` are
    those of hosts and VMs that texts may contain.
    """
    found: list[Difference] = []
    ours, theirs = _by_sign(original, names), _by_sign(branch, names)
    for sign in dict.fromkeys((*ours, *theirs)):
        _, left, right = _paired(ours.get(sign, []), theirs.get(sign, []), SAME_S)
        shifted, left, right = _paired(left, right, SHIFTED_S)
        both = [(one, one.time_s, other.time_s) for one, other in shifted]
        alone = [(one, one.time_s, None) for one in left] + [
            (one, None, one.time_s) for one in right
        ]
        for event, original_s, branch_s in (*both, *alone):
            about = _about(event, names)
            found.append(Difference(describe(event), about, original_s, branch_s))
    return sorted(found, key=lambda difference: difference.at_s)


def describe(event: JournalEntry) -> str:
    """Return an event as a user understands it."""
    facts = event.facts
    if event.party == WORLD:
        return f"fault {facts['kind']} on {facts['target']} {event.what.removeprefix('fault ')}"
    if _is_vm_state(event):
        return f"VM {facts['name']} on {facts['host']} is {facts['state']}"
    return event.what


def _by_sign(
    events: Iterable[JournalEntry], names: Collection[str]
) -> dict[object, list[JournalEntry]]:
    """Return the events that matter to users, by what must be equal in both runs."""
    found: dict[object, list[JournalEntry]] = defaultdict(list)
    for event in events:
        if _matters(event):
            found[_sign(event, names)].append(event)
    return found


def _matters(event: JournalEntry) -> bool:
    """Return whether it is a fault, an event of the VRM, or another state of a VM.

    The other lines of agents are details of these.
    """
    if event.party in (WORLD, VRM):
        return "kind" in event.facts
    return _is_vm_state(event)


def _is_vm_state(event: JournalEntry) -> bool:
    return event.what == "VM state"


def _sign(event: JournalEntry, names: Collection[str]) -> object:
    """Return the kind and the subject of an event, without figures, which vary with latencies."""
    facts = event.facts
    if event.party == WORLD:
        return event.what, facts["kind"], facts.get("target")
    if _is_vm_state(event):
        return facts["name"], facts["host"], facts["state"]
    subject = tuple(facts.get(key) for key in ("cluster", "host", "vm"))
    text = _named(event, names) if any(subject) else _NUMBER.sub("", event.what)
    return facts["kind"], subject, text


def _about(event: JournalEntry, names: Collection[str]) -> str:
    """Return the first party that an event names."""
    facts = event.facts
    if event.party == WORLD:
        return str(facts.get("target", ""))
    if _is_vm_state(event):
        return str(facts["name"])
    named = _named(event, names)
    return named[0] if named else str(facts.get("host", ""))


def _named(event: JournalEntry, names: Collection[str]) -> tuple[str, ...]:
    """Return the hosts and VMs in the text of an event. Its facts have only one of each."""
    return tuple(word for word in _WORD.findall(event.what) if word in names)


Pairs = list[tuple[JournalEntry, JournalEntry]]


def _paired(
    ours: Sequence[JournalEntry], theirs: Sequence[JournalEntry], apart_s: float
) -> tuple[Pairs, list[JournalEntry], list[JournalEntry]]:
    """Return the pairs that are at most ``apart_s`` apart, and the others of both."""
    pairs: Pairs = []
    left, right = list[JournalEntry](), list[JournalEntry]()
    mine = its = 0
    while mine < len(ours) and its < len(theirs):
        one, other = ours[mine], theirs[its]
        if abs(one.time_s - other.time_s) <= apart_s:
            pairs.append((one, other))
            mine, its = mine + 1, its + 1
        elif one.time_s < other.time_s:
            left.append(one)
            mine += 1
        else:
            right.append(other)
            its += 1
    return pairs, [*left, *ours[mine:]], [*right, *theirs[its:]]
