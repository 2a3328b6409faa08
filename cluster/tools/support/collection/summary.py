"""Texts of ``summary.md`` and ``missing.md``.

Names and messages stand in blocks of code, one to a line, so that none can become markup.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any

from cluster.runtime.parties import VRM
from cluster.tools.support.collection.entries import Entry, Topic
from cluster.tools.support.collection.parties import Answers
from cluster.tools.support.collection.period import Period
from cluster.tools.support.runs import Run
from fusion.base.names import format_names
from fusion.base.valid_names import is_name_character
from fusion.units import format_size

#: Lines of a section. Of more, the first and the last stay, and some of each other kind.
MOST_LINES = 200
_MOST_EQUAL = 3
_LONGEST = 500
_NEARLY_FULL = 0.9

#: Topics that repeat the others, or are too many, for the course of events.
_NOT_IN_COURSE = (Topic.WARNING, Topic.ALARM)

Clean = Callable[[str], str]


def summary_text(
    run: Run, period: Period, entries: Iterable[Entry], answers: Answers, clean: Clean
) -> str:
    """Return the summary; ``clean`` removes secrets, before any text is shortened."""
    recent = [each for each in entries if max(each.at_s, each.until_s or 0) >= period.from_s]
    ordered = _without_repeats(sorted(recent, key=lambda entry: entry.at_s))
    begin = "the launch" if math.isinf(period.from_s) else f"{max(period.from_s, 0):.1f} s"
    sections = [
        f"# Summary of {_plain(clean(run.datacenter))}, {_plain(run.folder.name)}",
        f"{_condition(run)} This summary covers {begin} to {period.to_s:.1f} s. Times are in UTC, "
        f"and in emulated seconds since the launch at {period.date(0)} (speed {period.speed:g}). "
        "`missing.md` lists what was not collected.",
    ]
    if run.running:
        otherwise = (
            "All components are responding."
            if answers.documents
            else "No component could be queried."
        )
        sections += ["## Now", _block(map(clean, _present(answers)), otherwise)]
    for topic in Topic:
        lines = _lines([each for each in ordered if each.topic is topic], period, clean)
        sections += [f"## {topic.value}", _block(lines)]
    course = [
        each._replace(text=f"{each.topic.name.lower():<8}{each.text}")
        for each in ordered
        if each.topic not in _NOT_IN_COURSE
    ]
    sections += ["## Timeline", _block(_lines(course, period, clean))]
    return "\n\n".join(sections) + "\n"


def missing_text(missing: Sequence[tuple[str, str]], clean: Clean) -> str:
    lines = (clean(f"{what} - {why}") for what, why in dict.fromkeys(missing))
    return (
        f"# Missing\n\n{_block(lines, 'Nothing is missing.', longest=None)}\n\nAlways excluded: "
        "keys, logins, tokens, the `users` table, guest data, object labels and definitions, "
        "environment variables, and webhook paths.\n"
    )


def _condition(run: Run) -> str:
    if run.running:
        return "The datacenter is running."
    if run.recorded:
        return "The datacenter was not shut down, but all its processes are dead."
    if run.state is None:
        return "This machine has no state for the run: it has ended, or was launched elsewhere."
    return "The run has ended."


def _present(answers: Answers) -> Iterator[str]:
    """Yield what is wrong at the instant of the collection."""
    by_reason: dict[str, list[str]] = defaultdict(list)
    for name, why in answers.silent.items():
        by_reason[why].append(name)
    for why, names in by_reason.items():
        yield f"{format_names(names, 12)}: {why}"
    status = answers.documents.get(VRM, {})
    yield from _by_state("hosts", status.get("hosts", ()), ("normal",))
    yield from _by_state("VMs", status.get("vms", ()), ("running", "stopped", "hibernated"))
    for array, answer in answers.documents.items():
        for each in answer.get("datastores", ()):
            used, size = each.get("allocated_bytes", 0), each.get("capacity_bytes", 0)
            if size and used >= _NEARLY_FULL * size:
                share = f"{100 * used / size:.0f} % of {format_size(size)}"
                yield f"datastore {each.get('name')} on {array}: {share} used"


def _by_state(title: str, rows: Iterable[Mapping[str, Any]], usual: Sequence[str]) -> Iterator[str]:
    names: dict[str, list[str]] = defaultdict(list)
    for row in rows:
        state = str(row.get("state", "")).partition("_STATE_")[2].lower().replace("_", "-")
        names[state or "unknown"].append(row.get("spec", {}).get("name", ""))
    for state, found in names.items():
        if state not in usual:
            yield f"{title} that the VRM records as {state}: {format_names(found, 12)}"


def _without_repeats(entries: Sequence[Entry]) -> list[Entry]:
    """Return the entries; of those that occur often, only the first, with their number."""
    times = Counter((entry.topic, entry.text) for entry in entries)
    equal: dict[object, list[Entry]] = defaultdict(list)
    for number, entry in enumerate(entries):
        repeats = times[entry.topic, entry.text] > _MOST_EQUAL
        equal[(entry.topic, entry.text) if repeats else number].append(entry)
    return [
        first._replace(text=f"{first.text} ({len(more) + 1} times until {more[-1].at_s:.1f} s)")
        if more
        else first
        for first, *more in equal.values()
    ]


def _lines(entries: Sequence[Entry], period: Period, clean: Clean) -> Iterator[str]:
    shown, before = _chosen(entries), -1
    for number in shown:
        if number > before + 1:
            yield f"... {number - before - 1} more; see logs/ and state/, or use --last"
        entry, before = entries[number], number
        yield f"{period.date(entry.at_s)} {entry.at_s:8.1f} s  {clean(entry.text)}"


def _chosen(entries: Sequence[Entry]) -> Sequence[int]:
    """Return the numbers of the entries to show: a flood must not hide the one that differs."""
    count, third = len(entries), MOST_LINES // 3
    if count <= MOST_LINES:
        return range(count)
    firsts: dict[str, int] = {}
    for number, entry in enumerate(entries):
        firsts.setdefault("".join(filter(str.isalpha, entry.text[:120])), number)
    return sorted({*range(third), *[*firsts.values()][: 2 * third], *range(count - third, count)})


def _block(lines: Iterable[str], otherwise: str = "None.", longest: int | None = _LONGEST) -> str:
    shown = [line if len(line[:longest]) == len(line) else f"{line[:longest]}..." for line in lines]
    return "\n".join(f"    {_printable(line)}" for line in shown) or otherwise


def _printable(text: str) -> str:
    if text.isprintable():
        return text
    return "".join(sign if sign.isprintable() else ascii(sign)[1:-1] for sign in text)


def _plain(name: str) -> str:
    return "".join(sign if is_name_character(sign) else "?" for sign in name)
