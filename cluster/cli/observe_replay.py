"""Result of a replay by ``fusion observe``: its messages, its JSON and its exit code."""

from __future__ import annotations

from dataclasses import asdict
from typing import Any

from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.simulated.runs.provenance import current_origin
from cluster.simulated.runs.replay import differences
from cluster.tools.observe.evaluation import FirstFiring
from cluster.tools.observe.recorded_runs import RecordedRun
from cluster.tools.observe.replay import Replay
from fusion.base.names import some_of
from fusion.units import format_duration


def report(recorded: RecordedRun, replay: Replay) -> None:
    """Print what a replay covers, and what it lacks."""
    output.note(
        f"{format_duration(replay.simulated_s)} of {recorded.request.datacenter.name}, scraped "
        f"every {format_duration(replay.interval_s)}"
    )
    if recorded.omits_requests:
        output.note(
            "note: the experiment omitted requests that were certain to succeed, so these are "
            "missing from the disk and port counters"
        )
    if left_out := recorded.left_out_clusters:
        output.note(f"note: the experiment left out the unaffected clusters {some_of(left_out)}")
    if replay.digest != recorded.digest:
        reasons = differences(recorded.origin, current_origin())[:1]
        text = "the replay has a different digest, so details may differ from the recorded run"
        output.warning("; ".join([text, *reasons]))
    if missing := replay.missing_scrapes:
        output.warning(
            f"the replay is missing the last {missing} of {replay.scrapes + missing} scrapes, so "
            f"metrics and alerts cover only the first "
            f"{format_duration(replay.scrapes * replay.interval_s)} of the run"
        )
    for rule, reason in replay.failed_rules.items():
        output.warning(f"rule {rule} has gaps: {reason}")
    for each in replay.untested_rules:
        output.warning(f"rule {each.rule} in {each.file} couldn't be tested: {each.reason}")
    for reason in replay.failed_collectors:
        output.warning(f"some metrics are missing because a collector failed: {reason}")


def alert_lines(recorded: RecordedRun, replay: Replay) -> list[str]:
    """Return the text that says when each alert first fired."""
    heading = "alerts first fired at:" if replay.first_fired else "no alerts fired"
    lines = [heading, *map(_alert_line, replay.first_fired)]
    if recorded.experiment and replay.first_fired:
        lines.append(f"the experiment started at {format_duration(recorded.experiment_from_s)}")
    if replay.never_fired:
        lines.append(f"your alerts that never fired: {', '.join(replay.never_fired)}")
    if untested := sorted({each.rule for each in replay.untested_rules}):
        lines.append(f"your rules that couldn't be tested: {', '.join(untested)}")
    return lines


def _alert_line(firing: FirstFiring) -> str:
    origin = f", from {firing.file}" if firing.file else ""
    return f"  {format_duration(firing.at_s):>7}  {firing.alert}{origin}"


def document(recorded: RecordedRun, replay: Replay, *, cached: bool) -> dict[str, Any]:
    """Return the value of the key ``replay``."""
    return {
        "digest": replay.digest,
        "simulated_s": replay.simulated_s,
        "interval_s": replay.interval_s,
        "scrapes": replay.scrapes,
        "missing_scrapes": replay.missing_scrapes,
        "samples": replay.samples,
        "alerts": sorted({firing.alert for firing in replay.first_fired}),
        "first_fired": list(map(asdict, replay.first_fired)),
        "never_fired": replay.never_fired,
        "untested_rules": list(map(asdict, replay.untested_rules)),
        "experiment_began_s": recorded.experiment_from_s if recorded.experiment else None,
        "failed_rules": replay.failed_rules,
        "failed_collectors": replay.failed_collectors,
        "expected_digest": recorded.digest,
        "the_same": replay.digest == recorded.digest,
        "cached": cached,
    }


def exit_code(recorded: RecordedRun, replay: Replay) -> ExitCode:
    """Return whether the alerts of a replay are those of the whole recorded run."""
    if replay.digest != recorded.digest:
        return ExitCode.FAILED
    has_gaps = replay.missing_scrapes or replay.failed_rules or replay.failed_collectors
    return ExitCode.INCONCLUSIVE if has_gaps or replay.untested_rules else ExitCode.DONE
