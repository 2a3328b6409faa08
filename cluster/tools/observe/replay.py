"""Repetition of a recorded run with scrapes, into a database of Prometheus that is kept."""

from __future__ import annotations

import hashlib
import json
import shutil
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

from cluster.live.launch.prometheus_api import PrometheusServer
from cluster.live.run.permissions import write_private
from cluster.simulated.runs import provenance
from cluster.simulated.runs.run import RunObserver, RunRequest
from cluster.system import files
from cluster.telemetry.observe import folder as observe_folder
from cluster.telemetry.observe import programs
from cluster.telemetry.observe.own_rules import RuleFile
from cluster.telemetry.observe.places import PROMETHEUS_DATA
from cluster.telemetry.observe.prometheus import NO_SCRAPES
from cluster.tools.observe.children import started
from cluster.tools.observe.evaluation import FirstFiring, RuleEvaluation
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.recorded_runs import RecordedRun
from cluster.tools.observe.rule_plan import Step, all_steps, own_steps
from cluster.tools.observe.rules import rules_in
from cluster.tools.observe.scrapes import Scraper
from cluster.tools.observe.untested_rules import UntestedRule, untested_rules
from cluster.tools.observe.workspace import Workspace
from fusion.availability.sites import both_sites
from fusion.errors import FusionError
from fusion.spec import Datacenter

#: Written last, so that a replay that was cut off does not count.
_RESULT = "replay.json"
_DRAFT = "draft"

#: Yields observers that show the progress of a run.
Watch = Callable[[RunRequest], AbstractContextManager[Sequence[RunObserver]]]


@dataclass(frozen=True, slots=True)
class Replay:
    """Result of a replay. ``failed_rules`` has an error for rules whose series have gaps.

    ``missing_scrapes`` are those at the end of the recorded run that the replay has not reached.
    ``never_fired`` names only alerts of the user, and none of the ``untested_rules``.
    """

    digest: str
    simulated_s: float
    interval_s: float
    scrapes: int
    missing_scrapes: int
    samples: int
    from_ms: int
    to_ms: int
    first_fired: list[FirstFiring]
    never_fired: list[str]
    failed_rules: dict[str, str]
    untested_rules: list[UntestedRule]
    failed_collectors: list[str] = field(default_factory=list)


def own_rules_of(run: RecordedRun, rule_files: Sequence[RuleFile]) -> list[Step]:
    """Return the user's rules for a replay of ``run``."""
    return own_steps(rule_files, run.request.datacenter.name, _grid_of(run))


def _grid_of(run: RecordedRun) -> ScrapeGrid:
    return ScrapeGrid.of(run.request.datacenter, run.request.for_s, time.time())


def key_of(run: RecordedRun, own_rules: Sequence[Step]) -> str:
    """Return a name that changes with the record, the user's rules, and the code with its rules."""
    versions = provenance.code_hash(), provenance.library_versions()
    digest = hashlib.sha256(repr((versions, own_rules)).encode())
    for file in run.files:
        digest.update(hashlib.sha256(file.read_bytes()).digest())
    return f"record-{digest.hexdigest()[:16]}"


def kept_replay(workspace: Workspace) -> Replay | None:
    """Return the result of an earlier replay, if its samples are still there."""
    try:
        tree = json.loads((workspace.folder / _RESULT).read_bytes())
        data = workspace.folder / PROMETHEUS_DATA
        sizes = {name: (data / name).stat().st_size for name in tree["files"]}
        firings = [FirstFiring(**each) for each in tree["replay"].pop("first_fired")]
        untested = [UntestedRule(**each) for each in tree["replay"].pop("untested_rules")]
        kept = Replay(**tree["replay"], first_fired=firings, untested_rules=untested)
        return kept if sizes == tree["files"] else None
    except OSError, ValueError, LookupError, TypeError:
        return None


def at_speed_one(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` for rules and dashboards of a replay, whose dates are emulated time."""
    return replace(datacenter, speed=1.0)


def replay(
    run: RecordedRun,
    own_rules: Sequence[Step],
    workspace: Workspace,
    *,
    port: int,
    watch: Watch,
    check_stop: Callable[[], None],
) -> Replay:
    """Repeat a run, and keep its samples and alerts in ``workspace``.

    A Prometheus runs on ``port`` meanwhile. ``check_stop`` may raise an exception to end it.
    """
    datacenter, draft = run.request.datacenter, workspace.folder / _DRAFT
    grid = _grid_of(run)
    (workspace.folder / _RESULT).unlink(missing_ok=True)
    for folder in (draft, workspace.folder / PROMETHEUS_DATA):
        shutil.rmtree(folder, ignore_errors=True)
    try:
        rules = []
        for site in map(at_speed_one, both_sites(datacenter)):
            observe_folder.write(
                draft, site, steady=True, configuration=NO_SCRAPES, scrape_s=grid.interval_s
            )
            rules += rules_in(draft)
        receiver = programs.receiving_prometheus(draft, port, grid.interval_s, grid.count)
        with started(receiver, workspace) as child:
            child.wait_until_ready(check_stop)
            server = PrometheusServer(receiver.url)
            scraper = Scraper(
                grid, server.write, run.experiment, run.experiment_from_s, run.request.for_s
            )
            digest = _repeat(run, scraper, watch, check_stop)
            evaluation = RuleEvaluation(server, replace(grid, count=scraper.scrapes))
            steps = all_steps(rules, own_rules)
            for step in steps:
                check_stop()
                evaluation.evaluate(step)
            blocks = draft / PROMETHEUS_DATA / "snapshots" / server.snapshot()
        # Prometheus has ended, so that none of these files is open.
        files.replace(blocks, workspace.folder / PROMETHEUS_DATA)
    finally:
        shutil.rmtree(draft, ignore_errors=True)
    own_alerts = {(rule.name, rule.file) for step in own_rules for rule in step if rule.is_alert}
    fired = {(firing.alert, firing.file) for firing in evaluation.first_fired}
    untested = untested_rules(steps, scraper.served, fired)
    own_alerts -= {(each.rule, each.file) for each in untested}
    result = Replay(
        digest=digest,
        simulated_s=run.request.for_s,
        interval_s=grid.interval_s,
        scrapes=scraper.scrapes,
        missing_scrapes=grid.count - scraper.scrapes,
        samples=scraper.samples,
        from_ms=grid.first_ms,
        to_ms=max(grid.time_ms(scraper.scrapes - 1), grid.first_ms + 1000),
        first_fired=evaluation.first_fired,
        never_fired=sorted({name for name, _ in own_alerts - fired}),
        failed_rules=evaluation.failed,
        untested_rules=untested,
        failed_collectors=scraper.guard.failures,
    )
    _keep(result, workspace.folder)
    return result


def _repeat(
    run: RecordedRun, scraper: Scraper, watch: Watch, check_stop: Callable[[], None]
) -> str:
    def interrupted() -> bool:
        try:
            check_stop()
        except KeyboardInterrupt:
            return True
        return scraper.failure is not None

    with watch(run.request) as observers:
        digest = run.repeat([scraper, *observers], interrupted)
    check_stop()
    if scraper.failure is not None:
        raise scraper.failure
    if not scraper.scrapes:
        raise FusionError("the run failed before its first scrape; 'fusion replay' shows why")
    scraper.finish()
    return digest


def _keep(result: Replay, folder: Path) -> None:
    data = folder / PROMETHEUS_DATA
    files = [*data.glob("*/index"), *data.glob("*/meta.json"), *data.glob("*/chunks/*")]
    sizes = {str(file.relative_to(data)): file.stat().st_size for file in files}
    write_private(folder / _RESULT, json.dumps({"replay": asdict(result), "files": sizes}))
