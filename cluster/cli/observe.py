"""``observe``: Prometheus and Grafana for a datacenter or a simulated run, and their files."""

from __future__ import annotations

import asyncio
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer
from typer.core import TyperGroup

from cluster.api.values import duration
from cluster.api.writable_places import check_folder
from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.interrupts import stop_signals
from cluster.cli.terminal.observer_problems import warn_of_observer
from cluster.cli.terminal.options import Datasets, Json, RuleFiles, Speed
from cluster.cli.terminal.output_folders import claim_folder
from cluster.live.run.observer_record import record_problem
from cluster.live.run.run_state import RunState, home
from cluster.telemetry.observe import programs
from cluster.telemetry.observe.addresses import first_page
from fusion.errors import InvalidInput

if TYPE_CHECKING:
    from cluster.telemetry.observe.own_rules import RuleFile
    from cluster.tools.observe.replay import Watch
    from cluster.tools.observe.session import Shown

#: The subcommand that needs no name.
_SHOW = "show"


class _ShowsByDefault(TyperGroup):
    """Runs ``show`` unless the first argument is another subcommand, or asks for help."""

    default_command = _SHOW

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        named = args[:1] and args[0] in (*self.commands, *ctx.help_option_names)
        return super().parse_args(ctx, args if named else [self.default_command, *args])


observe = typer.Typer(
    cls=_ShowsByDefault,
    help="Show Grafana dashboards and Prometheus alerts.\n\n'fusion observe [NAME|DIR]' starts "
    "Prometheus and Grafana for a running or stopped datacenter, or for the folder of a simulated "
    "run or experiment.",
)


@observe.command(_SHOW)
def show(
    what: Annotated[
        str | None,
        typer.Argument(
            metavar="[NAME|DIR]",
            help="Running or stopped datacenter, or a folder written by 'fusion sim --out' or "
            "'fusion chaos run --report'; ./DIR always means a folder.",
        ),
    ] = None,
    *,
    rules: RuleFiles = None,
    exits: Annotated[
        bool,
        typer.Option(
            "--exit",
            help="For a simulated run: print when each alert first fired, then exit. Doesn't "
            "require Grafana.",
        ),
    ] = False,
    json: Json = False,
) -> int:
    """Run Prometheus and Grafana on localhost until Ctrl-C; the word 'show' is optional.

    A simulated run is replayed once to collect its metrics. If both programs are already running,
    the command just prints their address.

    Exit codes with --exit, regardless of which alerts fire: 0 the replay completed, 1 it failed or
    differs from the recorded run, 3 scrapes are missing, or a rule failed or couldn't be tested.
    """
    from cluster.telemetry.observe.own_rules import read_rule_files
    from cluster.tools.observe.finding import find_subject
    from cluster.tools.observe.session import observe_record, observe_run

    subject = find_subject(what)
    if exits and not isinstance(subject, Path):
        raise InvalidInput(
            "--exit: only works with a simulated run's folder; to create one for "
            f"{subject.datacenter}, run 'fusion replay {subject.datacenter} --out DIR'"
        )
    programs.require(programs.PROMETHEUS)
    rule_files = read_rule_files(rules or ())
    check_folder(home(), "FUSION_HOME")
    with stop_signals() as stopped:
        terminal = _Terminal(stopped, json=json)
        try:
            if isinstance(subject, Path):
                observe_record(subject, rule_files, terminal, serves=not exits)
            else:
                observe_run(subject, rule_files, terminal)
        except KeyboardInterrupt:
            output.note("interrupted before there was anything to show")
            raise
    if terminal.started:
        output.note(f"stopped {terminal.started}")
    return terminal.replay_code if exits else ExitCode.DONE


@asynccontextmanager
async def observing(run: RunState, rule_files: Sequence[RuleFile] = ()) -> AsyncIterator[None]:
    """Run Prometheus and Grafana for ``run`` during the block, unless they run already.

    If they fail, the block runs without them. The reason is printed, and recorded for reports.
    """
    from cluster.live.launch.observer_check import problem_of
    from cluster.tools.observe.session import observe_running

    ended = threading.Event()
    terminal = _SideTerminal(ended.is_set, json=False)

    def observe_until_ended() -> None:
        try:
            observe_running(run, rule_files, terminal)
        except KeyboardInterrupt:
            return  # the block was cancelled during their start
        except Exception as error:
            problem = problem_of(programs.PROMETHEUS, error)
            record_problem(Path(run.folder), programs.PROMETHEUS, problem)
            warn_of_observer(problem)

    session = asyncio.create_task(asyncio.to_thread(observe_until_ended))
    try:
        while not (terminal.has_shown or session.done()):
            await asyncio.wait({session}, timeout=0.1)
        yield
    finally:
        ended.set()
        await asyncio.wait({session})
    if terminal.has_shown:
        output.note(f"run 'fusion observe {run.datacenter}' to see its dashboards again")


class _Terminal:
    """Prints what a session reports."""

    def __init__(self, stopped: Callable[[], bool], *, json: bool) -> None:
        from cluster.cli.terminal.sim_progress import watched

        self.watch: Watch = watched
        self._stopped = stopped
        self._json = json
        self.started = ""
        self.replay_code = ExitCode.DONE

    def check_stop(self) -> None:
        if self._stopped():
            raise KeyboardInterrupt

    def note(self, text: str) -> None:
        output.note(text)

    def warn(self, text: str) -> None:
        output.warning(text)

    def show(self, shown: Shown) -> None:
        of_replay = self._report_replay(shown)
        url = _address(shown) if shown.urls else None
        if self._json:
            urls = {f"{name}_url": shown.urls.get(name) for name in programs.NAMES}
            times = {"from_ms": shown.times.from_ms, "to_ms": shown.times.to_ms}
            facts = {"datacenter": shown.datacenter, "url": url, "started": bool(shown.started)}
            output.document({**facts, **urls, **times, "replay": of_replay})
        elif url:
            print(url, flush=True)
        self.started = _titles(shown.started)
        if self.started:
            output.note(f"press Ctrl-C to stop {self.started}")
        elif names := _titles(shown.urls):
            output.note(f"already started by 'fusion up' or another 'fusion observe': {names}")

    def _report_replay(self, shown: Shown) -> dict[str, Any] | None:
        """Print the result of a replay, if there was one, and return it for ``--json``."""
        from cluster.cli import observe_replay

        recorded, replay = shown.recorded, shown.replay
        if recorded is None or replay is None:
            return None
        observe_replay.report(recorded, replay)
        # Standard output has one result: the document, the address, or else the alerts.
        are_the_result = not (self._json or shown.urls)
        show_line = output.sentence if are_the_result else output.note
        for line in observe_replay.alert_lines(recorded, replay):
            show_line(line)
        self.replay_code = observe_replay.exit_code(recorded, replay)
        return observe_replay.document(recorded, replay, cached=shown.kept)


def _titles(names: Iterable[str]) -> str:
    return " and ".join(name.capitalize() for name in names)


class _SideTerminal(_Terminal):
    """Prints the address beside the output of another command."""

    has_shown = False

    def show(self, shown: Shown) -> None:
        print(f"observe it at {_address(shown)}", file=sys.stderr, flush=True)
        self.has_shown = True


def _address(shown: Shown) -> str:
    """Return the address of the first page, with a warning if that is no dashboard."""
    if programs.GRAFANA not in shown.urls:
        problem = programs.why_missing(programs.GRAFANA) or shown.grafana_problem
        warn_of_observer(problem or "grafana is not running")
        output.note("dashboards are unavailable, so this address opens the Prometheus alerts page")
    return first_page(shown.urls, shown.datacenter, shown.times, int(time.time() * 1000))


@observe.command("write")
def write(
    folder: Annotated[
        Path, typer.Argument(metavar="DIR", help="Folder to write to; created if missing.")
    ],
    source: Annotated[
        str,
        typer.Argument(metavar="FILE", help="Datacenter file, or name of a packaged scenario."),
    ] = "demo",
    *,
    speed: Speed = None,
    datasets: Datasets = None,
    scrape_interval: Annotated[
        str,
        typer.Option(
            metavar="TIME", help="Scrape interval of your Prometheus server, such as 15s."
        ),
    ] = "1m",
    json: Json = False,
) -> None:
    """Write alert rules, recording rules and dashboards for your own Prometheus and Grafana.

    Alert delays depend on the heartbeat interval and speed in the datacenter file. Rates cover at
    least four scrapes. 'fusion up' writes the same files to its run folder, along with a Prometheus
    configuration for that run.
    """
    from cluster.files.datacenter import load
    from cluster.files.output_files import write_output
    from cluster.telemetry.observe import folder as observe_folder

    scrape_s = duration(scrape_interval, "--scrape-interval")
    if scrape_s < 0.001:
        raise InvalidInput("--scrape-interval: must be at least 1ms")
    datacenter = load(source, speed=speed, datasets=datasets)
    texts = observe_folder.texts(folder, datacenter, scrape_s=scrape_s)
    claim_folder(folder, "DIR", texts)
    files = [folder / name for name in texts]
    for file, text in zip(files, texts.values(), strict=True):
        check_folder(file.parent, "DIR")
        write_output(file, text)
    if json:
        output.document({"datacenter": datacenter.name, "files": [str(file) for file in files]})
        return
    for file in files:
        print(file)
