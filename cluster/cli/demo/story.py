"""Story of the demonstration: a shop loses the host of its database, and then so in an experiment.

Of long outputs, it shows the lines that belong to the story.
"""

from __future__ import annotations

import json
import re
import shutil
import sys
import time
from pathlib import Path

from cluster.api.writable_places import check_folder
from cluster.cli.demo.commands import Command, Commands, failure_of, temporary_commands
from cluster.cli.manual import examples
from cluster.cli.terminal import output
from cluster.files.output_files import reported
from cluster.system.features import obstacle_to_ray
from fusion.errors import FusionError, InvalidInput

_DATACENTER, _EXPERIMENT = "shop.yaml", "database-host-dies.yaml"
_REPORT = "demo-report"
_RUN_EXPERIMENT = ("chaos", "run", _EXPERIMENT, "--remedies", "--report", _REPORT)

#: Time between two lines while something is awaited, and until the demonstration gives up.
_PAUSE_S, _PATIENCE_S = 3.0, 600.0

_NEXT = f"""\
fusion up                        # a datacenter of your own to break
fusion example {_DATACENTER}         # copy the file of the shop, and then:
fusion chaos survey {_DATACENTER}    # find all its weak spots
fusion docs concepts             # how it works"""


def demo() -> None:
    """Watch a host die and its database return, in about a minute.

    The demonstration launches a small datacenter, and shows each command that it runs. It writes
    the report of an experiment to demo-report, and does not touch your own datacenters.
    """
    report = Path(_REPORT)
    try:
        check_folder(report, "the report")
    except InvalidInput as error:
        problem = str(error).rpartition("; ")[0]
        raise InvalidInput(f"{problem}; run the demonstration in another folder") from error
    with temporary_commands() as fusion:
        for name in (_DATACENTER, _EXPERIMENT):
            shutil.copyfile(examples.find(name).file, fusion.folder / name)
        _launch(fusion)
        _migrate(fusion)
        _crash_host_of_database(fusion)
        # The experiment of the last step runs while the shop is down, so nobody waits for it.
        experiment = fusion.start_in_background(*_RUN_EXPERIMENT)
        _follow_outage(fusion)
        _show_account(fusion)
        _show_verdict(fusion, experiment)
        with reported(report):
            shutil.copytree(fusion.folder / _REPORT, report, dirs_exist_ok=True)
    _heading("Try next:")
    print(_NEXT)


def _launch(fusion: Commands) -> None:
    hosts = "8 hosts" if obstacle_to_ray() else "8 hosts, each a Ray actor"
    _heading(f"1. Launch a shop on {hosts}. Its VMs boot at five times the real speed.")
    words = ("up", _DATACENTER, "--speed", "5", "--detach")
    fusion.show(*words)
    _print_lines(fusion.output_of(*words, shows_progress=True), r".* is up |  console ")


def _migrate(fusion: Commands) -> None:
    _heading("2. Open the console to watch. A web server moves to another host while it runs.")
    fusion.show("time", "speed", "2")
    fusion.output_of("time", "speed", "2")
    fusion.run("vm", "migrate", "web-01")


def _crash_host_of_database(fusion: Commands) -> None:
    _heading("3. The host of the database dies. What does the shop wait for?")
    database = json.loads(fusion.output_of("vm", "show", "db", "--json"))
    fusion.run("host", "crash", database["host"])


def _follow_outage(fusion: Commands) -> None:
    """Print what the shop waits for, until it is up again. The first time, add what is down."""
    fusion.show("status")
    give_up_s = time.monotonic() + _PATIENCE_S
    has_shown_outage = False
    while time.monotonic() < give_up_s:
        status = fusion.output_of("status")
        if _lines(status, "  down: shop"):
            if has_shown_outage:
                _print_lines(status, "    now:", most=1)
            else:
                _print_lines(status, "health:|  down:|    now:|    then:")
            has_shown_outage = True
            fusion.sleep(_PAUSE_S)
        elif _lines(status, "services: 1 up") and _lines(status, "downtime since .*: shop"):
            return
    raise FusionError(f"the shop has not returned within {_PATIENCE_S:.0f} s")


def _show_account(fusion: Commands) -> None:
    _heading("4. High availability has restarted the database on another host.")
    fusion.show("service", "show", "shop")
    service = fusion.output_of("service", "show", "shop")
    _print_lines(service, "State")
    if account := re.search(r"^.* to .*: shop needs[\s\S]*", service, re.MULTILINE):
        print(account[0], end="", flush=True)
    fusion.show("down")
    fusion.output_of("down")


def _show_verdict(fusion: Commands, experiment: Command) -> None:
    _heading(
        "5. The same failure was simulated meanwhile, as an experiment. Is the shop back within "
        "10 s?"
    )
    fusion.show(*_RUN_EXPERIMENT)
    next_line_s = time.monotonic() + 2 * _PAUSE_S
    while experiment.is_running:
        if time.monotonic() >= next_line_s:
            print("still simulating ...", flush=True)
            next_line_s = time.monotonic() + 2 * _PAUSE_S
        fusion.sleep(0.1)
    # The verdict "fail" belongs to the story, but an error has the same exit code.
    result = fusion.folder / _REPORT / "report.json"
    if not result.exists() or json.loads(result.read_bytes()).get("verdict") != "fail":
        raise failure_of(experiment)
    print(experiment.output, end="", flush=True)


def _heading(text: str) -> None:
    print(f"\n{output.painted(f'# {text}', '1', sys.stdout)}", flush=True)


def _lines(text: str, beginning: str) -> list[str]:
    """Return the lines of ``text`` that begin with the pattern ``beginning``."""
    return [line for line in text.splitlines() if re.match(beginning, line)]


def _print_lines(text: str, beginning: str, most: int | None = None) -> None:
    for line in _lines(text, beginning)[:most]:
        print(line, flush=True)
