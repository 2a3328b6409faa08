"""Real programs in a report: their states and logs beside the faults, and the checks."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.charts.lanes import Bar, Row, group, key_entry, marks, rows_as_lanes
from cluster.files.reports.page import section
from cluster.files.reports.tables import grid
from cluster.tools.chaos.report.fault_spans import shown_faults
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.formatting import format_count, format_seconds
from fusion.chaos.experiment.program_evidence import CheckResult, LogLine, ProgramEvidence

#: States of a program after the events that change it; it goes on in the one before a pause.
_AFTER = {
    **dict.fromkeys(("booted", "started"), "starting"),
    **dict.fromkeys(("ended", "stopped"), "ended"),
    **{"ready": "ready", "paused": "paused", "terminated": "stopping", "off": "off"},
}
_STYLES = {
    **{"ready": "well", "starting": "coming", "paused": "wanted"},
    **{"stopping": "doubtful", "ended": "broken", "off": "off"},
}

#: Marks in a lane of a log, and the lines in the tooltip of each.
_MARKS, _MOST_IN_A_MARK = 400, 6
_LONGEST_LINE = 400
_MOST_LOG_LANES = 24


def printable(text: str) -> str:
    """Return one line of a program without characters that control terminals or pages."""
    return "".join(it if it.isprintable() else ascii(it)[1:-1] for it in text.expandtabs())


def program_lanes(axis: TimeAxis, programs: ProgramEvidence | None) -> list[Markup | None]:
    """Return the groups of lanes with the states of programs, and with the lines of their logs."""
    if programs is None:
        return []
    rows = [Row(vm, [*_states(vm, programs, axis.end_s)]) for vm in programs.states]
    styles = {bar.style for row in rows for bar in row.bars}
    key = [key_entry(style, state) for state, style in _STYLES.items() if style in styles]
    writers = sorted({line.vm for line in programs.lines})[:_MOST_LOG_LANES]
    logs = [marks(axis, vm, [*_marks(vm, programs, axis)]) for vm in writers]
    return [
        group("Programs", rows_as_lanes(axis, rows, "program"), key=key),
        group("Program logs", logs, "hover over a mark to see its lines"),
    ]


def _states(vm: str, programs: ProgramEvidence, end_s: float) -> Iterator[Bar]:
    changes = [(0.0, programs.states[vm])]
    working = "ready"
    for event in programs.events:
        if event.vm == vm and (event.kind in _AFTER or event.kind == "continued"):
            working = working if changes[-1][1] == "paused" else changes[-1][1]
            if (state := _AFTER.get(event.kind, working)) != changes[-1][1]:
                changes.append((min(event.at_s, end_s), state))
    for (from_s, state), (to_s, _) in zip(changes, [*changes[1:], (end_s, "")], strict=True):
        title = (
            f"{vm} {state} for {format_seconds(to_s - from_s)}, starting at "
            f"{format_seconds(from_s)}"
        )
        yield Bar(
            from_s, to_s, _STYLES[state], title, "" if state in ("ready", "paused") else state
        )


def _marks(vm: str, programs: ProgramEvidence, axis: TimeAxis) -> Iterator[Bar]:
    own = (line for line in programs.lines if line.vm == vm and line.at_s <= axis.end_s)
    for _, together in groupby(own, lambda line: int(_MARKS * line.at_s / axis.end_s)):
        lines = [*together]
        texts = [f"{it.at_s:.3f}s {_text(it)}" for it in lines[:_MOST_IN_A_MARK]]
        texts += [f"and {len(lines) - len(texts)} more"] * (len(lines) > len(texts))
        yield Bar(lines[0].at_s, lines[0].at_s, "event info", "\n".join(texts))


def _text(line: LogLine) -> str:
    return printable(line.text[:_LONGEST_LINE]) + "…" * (len(line.text) > _LONGEST_LINE)


def checks(programs: ProgramEvidence | None) -> Markup | None:
    """Return the section with the output of each check."""
    if programs is None or not programs.checks:
        return None
    count = format_count(len(programs.checks), "check")
    return section("Checks", [_check(each) for each in programs.checks], count)


def _check(check: CheckResult) -> list[Markup]:
    output = "\n".join(map(printable, check.output.splitlines())) or "(no output)"
    outcome = check.problem or f"exit code {check.exit_code}"
    return [
        element("h3", check.name, " ", element("small", outcome)),
        element("pre", element("code", output)),
    ]


def logs(run: Run) -> Markup | None:
    """Return the section with the lines of all programs between the faults and the events."""
    programs = run.programs
    if programs is None:
        return None
    milestones = [
        *(
            (it.began_s, "fault", f"{it.name} injected: {_of(it.kind, it.targets)}")
            for it in shown_faults(run)
        ),
        *((it.ended_s, "fault", f"{it.name} healed") for it in shown_faults(run)),
        *((it.at_s, "order", str(it)) for it in run.orders),
        *((it.at_s, "platform", it.message) for it in run.events if not _is_twice(it.kind)),
        *((it.at_s, "supervisor", it.text) for it in programs.events),
    ]
    rows = [(at_s, source, element("strong", printable(text))) for at_s, source, text in milestones]
    rows += [(line.at_s, line.vm, element("code", _text(line))) for line in programs.lines]
    rows.sort(key=lambda row: row[0])
    cells = [(f"{at_s:.3f}s", source, text) for at_s, source, text in rows]
    note = format_count(len(programs.lines), "line")
    note += f"; {programs.left_out:,} more omitted, starting with repeated lines" * bool(
        programs.left_out
    )
    table = element("div", grid("Logs", ("#At", "Source", "What happened"), cells), class_="logs")
    return section("Logs and events", table, note)


def _of(kind: str, targets: tuple[str, ...]) -> str:
    return f"{kind.replace('_', ' ')} on {', '.join(targets)}"


def _is_twice(kind: str) -> bool:
    """Return whether the supervisor has the event of the platform, too."""
    return kind.startswith("program.")
