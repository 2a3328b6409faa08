"""Story of the demo: a shop's switch, DRS and a live migration, a host crash, and an experiment.

Of long outputs, it shows the lines that belong to the story.
"""

from __future__ import annotations

import json
import shutil
import time
from pathlib import Path

from cluster.api.writable_places import check_folder
from cluster.cli.demo.commands import Command, Commands, failure_of, lines_of, temporary_commands
from cluster.cli.manual import examples
from cluster.cli.terminal import output
from cluster.files.output_files import claim, copy_outputs
from cluster.files.reports import names
from cluster.system.features import obstacle_to_ray
from fusion.errors import FusionError, InvalidInput

_DATACENTER, _BASE, _EXPERIMENT = "shop-demo.yaml", "shop.yaml", "database-host-dies.yaml"
_REPORT = "demo-report"
_RUN_EXPERIMENT = ("chaos", "run", _EXPERIMENT, "--remedies", "--report", _REPORT)

#: Time between two lines while something is awaited, and until the demonstration gives up.
_PAUSE_S, _PATIENCE_S = 3.0, 600.0

_NEXT = (
    "fusion up tour                   # your own datacenter, with all these features\nfusion "
    f"example {_BASE}         # copy the shop's file, then:\nfusion chaos survey {_BASE}    # "
    "find all its weak spots\nfusion docs concepts             # how it works"
)


def demo() -> None:
    """Watch DRS, live migration, FT and HA, in about a minute.

    The demo launches a small datacenter and shows each command it runs. It writes an experiment
    report to demo-report, and doesn't touch your own datacenters.
    """
    report = Path(_REPORT)
    try:
        check_folder(report, "the report")
    except InvalidInput as error:
        problem = str(error).rpartition("; ")[0]
        raise InvalidInput(f"{problem}; run the demo in another folder") from error
    claim(report, names.SINGLE_RUN, output.note)
    with temporary_commands() as fusion:
        for name in (_DATACENTER, _BASE, _EXPERIMENT):
            shutil.copyfile(examples.find(name).file, fusion.folder / name)
        _launch(fusion)
        _trace_packet(fusion)
        _balance(fusion)
        _migrate(fusion)
        crashed_host = _crash_database_host(fusion)
        # The experiment of the last step runs while the shop is down, so nobody waits for it.
        experiment = fusion.start_in_background(*_RUN_EXPERIMENT)
        _follow_outage(fusion, crashed_host)
        _show_recovery(fusion)
        _show_verdict(fusion, experiment)
        copy_outputs(fusion.folder / _REPORT, report)
        _heading(fusion, "Try next:")
        fusion.say(_NEXT)


def _launch(fusion: Commands) -> None:
    each = "simulated" if obstacle_to_ray() else "a Ray actor with a gRPC agent"
    _heading(fusion, f"1. Launch a shop on 8 hosts, each {each}. VMs boot at 5x speed.")
    up = ("up", _DATACENTER, "--speed", "5", "--detach")
    fusion.excerpt(*up, lines=r".* is up |  console |  metrics ", shows_progress=True)
    fusion.excerpt("time", "speed", "2", lines=".* is at ")
    fusion.excerpt("host", "show", "cna-a1", lines="Agent ")


def _trace_packet(fusion: Commands) -> None:
    _heading(fusion, "2. One distributed switch spans all hosts. Follow a packet through it.")
    fusion.run("net", "trace", "app-01", "db", "--port", "5432")


def _balance(fusion: Commands) -> None:
    _heading(
        fusion, "3. Two busy VMs share a host, so DRS moves one. You can watch in the console."
    )
    fusion.excerpt("drs", "run", lines="production: ")
    fusion.run("drs", "apply", "--all")


def _migrate(fusion: Commands) -> None:
    _heading(fusion, "4. Live-migrate a web server. It keeps running while its memory is copied.")
    fusion.run("vm", "migrate", "web-01")
    fusion.excerpt("migration", "show", lines=r"ROUND| +\d+  ")


def _crash_database_host(fusion: Commands) -> str:
    """Crash the host of db and pay, and return its name."""
    _heading(fusion, "5. Crash the host running db and pay. Only pay has fault tolerance (FT).")
    host = _database_host(fusion)
    fusion.run("host", "crash", host)
    return host


def _database_host(fusion: Commands) -> str:
    return str(json.loads(fusion.output_of("vm", "show", "db", "--json"))["host"])


def _follow_outage(fusion: Commands, crashed_host: str) -> None:
    """Print what the shop is waiting for, until it is up again. At first, add what is down."""
    fusion.show("status")
    give_up_s = time.monotonic() + _PATIENCE_S
    wanted_lines = "health:|  down:|    now:|    then:"
    while time.monotonic() < give_up_s:
        status = fusion.output_of("status")
        if lines_of(status, "  down: shop"):
            fusion.say_lines(status, wanted_lines)
            wanted_lines = "    now:"
            fusion.sleep(_PAUSE_S)
        # The shop also looks fine until the crash is noticed.
        elif lines_of(status, "services: 1 up") and _database_host(fusion) != crashed_host:
            return
    raise FusionError(f"the shop did not recover within {_PATIENCE_S:.0f} s")


def _show_recovery(fusion: Commands) -> None:
    _heading(fusion, "6. pay kept running on its standby. HA had to reboot db on another host.")
    fusion.run("failover", "list")
    fusion.show("down")
    fusion.output_of("down")


def _show_verdict(fusion: Commands, experiment: Command) -> None:
    _heading(fusion, "7. Meanwhile, an experiment simulated that crash. Is the shop back in 10 s?")
    fusion.show(*_RUN_EXPERIMENT)
    while experiment.is_running:
        fusion.sleep(0.1)
    # The verdict "fail" belongs to the story, but an error has the same exit code.
    result = fusion.folder / _REPORT / "report.json"
    if not result.exists() or json.loads(result.read_bytes()).get("verdict") != "fail":
        raise failure_of(experiment)
    fusion.say(experiment.output.rstrip())


def _heading(fusion: Commands, text: str) -> None:
    fusion.say("")
    fusion.say(f"# {text}", is_bold=True)
