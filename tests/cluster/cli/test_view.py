"""What the live view draws, on terminals of every size."""

from __future__ import annotations

import time
from io import StringIO

import pytest
from rich.console import Console
from rich.text import Text

from cluster.api.operations.events import event_row
from cluster.cli.launch.launch_display import LaunchDisplay
from cluster.cli.terminal.live_feed import ReceivedState
from cluster.cli.terminal.live_view import frame
from cluster.live.run.progress import LaunchProgress, LaunchStep
from cluster.live.timing.clock import LiveClock
from cluster.rpc.enumerations import HOST_STATES
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.health.verdict import Observations, assess
from fusion.hosts.states import HostState
from tests.support.commands.cli_vrm import a_host


def a_picture(hosts: int, clusters: int = 1, events: int = 30) -> ReceivedState:
    picture = ReceivedState(
        observers={},
        datacenter="demo",
        clock=LiveClock(time.time() - 10.0, 60.0),
        vrm_address="127.0.0.1:17000",
        discovery_url="http://127.0.0.1:17001/discovery",
    )
    picture.hosts = [
        a_host(f"cna-{number:03d}", used_mhz=36_400.0 * (number % 100) / 100)
        for number in range(1, hosts + 1)
    ]
    picture.clusters = [
        vrm.Cluster(
            name=f"cluster-with-a-long-name-{number}",
            hosts=hosts,
            hosts_normal=max(0, hosts - number),
            cpu_capacity_mhz=36_400_000,
            cpu_used_mhz=30_000_000,
            memory_bytes=1 << 47,
            memory_used_bytes=1 << 46,
        )
        for number in range(clusters)
    ]
    picture.vm_states = {"running": 9_980, "starting": 15, "unknown": 5}
    for number in range(1, events + 1):
        message = f"event {number} on host cna-001 " + "and on " * number
        picture.events.append(event_row(vrm.Event(number=number, time_s=number, message=message)))
    return picture


def lines_of(
    picture: ReceivedState, width: int, height: int, *, ascii_only: bool = False
) -> list[str]:
    """What a terminal of that size shows."""
    console = Console(width=width, height=height, file=StringIO(), force_terminal=True)
    with console.capture() as captured:
        console.print(frame(picture, width, height, ascii_only=ascii_only), end="")
    return Text.from_ansi(captured.get()).plain.split("\n")


@pytest.mark.parametrize(
    ("width", "height"), [(80, 24), (80, 50), (100, 30), (200, 60), (320, 100), (60, 15), (40, 8)]
)
@pytest.mark.parametrize("hosts", [0, 1, 8, 30, 1000])
@pytest.mark.parametrize("clusters", [0, 1, 7])
def test_it_fits_the_terminal(width: int, height: int, hosts: int, clusters: int) -> None:
    lines = lines_of(a_picture(hosts, clusters), width, height)
    assert len(lines) == height
    assert max(map(len, lines)) <= width
    assert lines[0].startswith(" demo ")
    assert "Ctrl-C" in lines[-1]


def test_all_of_a_small_datacenter_is_there_in_its_order() -> None:
    lines = lines_of(a_picture(8), 80, 24)
    hosts = [line.split()[0] for line in lines if line.startswith(" cna-")]
    assert hosts == [f"cna-{number:03d}" for number in range(1, 9)]
    assert not any("more" in line for line in lines)
    assert "VMs  10000: 9980 running · 15 starting · 5 unknown" in lines[5]


def test_the_latest_events_are_shown_in_their_order() -> None:
    lines = lines_of(a_picture(8), 80, 24)
    shown = [int(line.split()[2]) for line in lines if " event " in line]
    assert shown == sorted(shown)
    assert shown[-1] == 30
    assert len(shown) >= 3


def test_of_many_the_troubled_come_first_then_the_busy_and_the_rest_is_counted() -> None:
    picture = a_picture(1000)
    picture.hosts[499].state = HOST_STATES[HostState.DISCONNECTED]
    lines = lines_of(picture, 80, 24)
    hosts = [line.split() for line in lines if line.startswith(" cna-")]
    assert hosts[0][:2] == ["cna-500", "disconnected"]
    assert hosts[1][0] == "cna-099"  # 99 % busy, and the first such by name
    rest = next(line for line in lines if "more" in line)
    assert f"and {1000 - len(hosts)} more" in rest


def test_a_wide_terminal_shows_hosts_side_by_side() -> None:
    narrow = sum(line.count(" normal") for line in lines_of(a_picture(1000), 80, 40))
    wide = sum(line.count(" normal") for line in lines_of(a_picture(1000), 240, 40))
    assert wide > 2 * narrow


def test_services_that_are_down_come_first() -> None:
    picture = a_picture(8)
    assert not any("Services" in line for line in lines_of(picture, 80, 24))
    picture.services = {"shop": "up", "login": "degraded", "data": "down"}
    assert " Services  3: 1 up · data down · login degraded" in lines_of(picture, 80, 24)


def test_bars_are_as_long_as_the_load() -> None:
    picture = a_picture(3)
    for host, share in zip(picture.hosts, (0.0, 0.5, 1.0), strict=True):
        host.cpu_used_mhz = share * host.cpu_capacity_mhz
        host.memory_used_bytes = 0
    lines = [line for line in lines_of(picture, 80, 24) if line.startswith(" cna-")]
    filled = [line.count("━") for line in lines]
    assert filled[0] == 0
    assert filled[2] == 2 * filled[1] > 0


def test_a_terminal_without_unicode_gets_plain_bars() -> None:
    text = "\n".join(lines_of(a_picture(8), 80, 24, ascii_only=True))
    assert "━" not in text
    assert "#" in text


def test_a_silent_vrm_is_said_to_be() -> None:
    picture = a_picture(8)
    picture.updated_at -= 12.0
    assert "the VRM has not responded for 12 s" in lines_of(picture, 80, 24)[-1]


def test_the_steps_of_a_launch_are_shown_as_they_come() -> None:
    console = Console(file=StringIO(), width=80)
    display = LaunchDisplay(console)
    with display:
        for progress in (
            LaunchProgress(LaunchStep.RAY, 0, 1, "starting Ray"),
            LaunchProgress(LaunchStep.RAY, 1, 1),
            LaunchProgress(LaunchStep.HOSTS, 3, 8),
        ):
            display.update(progress)
        console.print(display.render())
    assert isinstance(console.file, StringIO)
    shown = console.file.getvalue()
    assert "Ray: starting Ray" in shown
    grid = [line for line in shown.splitlines() if not line.startswith("[")]
    assert grid[0].startswith("✓ Ray")
    assert grid[1].startswith("✓ VRM")  # what comes later means that it is done
    assert "3/8" in grid[2]
    assert grid[3].strip() == "VMs"


def test_one_host_and_no_vms_are_counted_too() -> None:
    file = StringIO()
    display = LaunchDisplay(Console(file=file, width=80))
    display.update(LaunchProgress(LaunchStep.VRM, 1, 1, "the VRM is responding"))
    display.update(LaunchProgress(LaunchStep.HOSTS, 1, 1))
    display.update(LaunchProgress(LaunchStep.VMS, 0, 0))
    shown = [line.split("] ")[1] for line in file.getvalue().splitlines()]
    assert shown == ["VRM: the VRM is responding", "hosts 1/1", "VMs 0/0"]


def test_what_did_not_come_up_is_kept_for_a_warning() -> None:
    display = LaunchDisplay(Console(file=StringIO()))
    display.update(LaunchProgress(LaunchStep.VMS, 9, 10))
    display.update(LaunchProgress(LaunchStep.UP, 1, 1, "no host fits web-10"))
    assert display.shortfall == "no host fits web-10"
    complete = LaunchDisplay(Console(file=StringIO()))
    complete.update(LaunchProgress(LaunchStep.VMS, 10, 10))
    complete.update(LaunchProgress(LaunchStep.UP, 1, 1, "up after 3 s"))
    assert complete.shortfall == ""


def test_observers_that_do_not_run_are_named() -> None:
    picture = a_picture(3)
    picture.observers = {"prometheus": "http://127.0.0.1:9090"}
    picture.missing_observers = ["grafana is not installed"]
    line = " metrics  prometheus http://127.0.0.1:9090  grafana is not installed"
    assert lines_of(picture, 80, 24)[1].rstrip() == line


def test_the_address_of_the_console_fits_the_narrowest_terminal() -> None:
    picture = a_picture(3)
    picture.console_url = "http://127.0.0.1:17000/?token=oBSWiM0h-fSyic5kAel5u-So"
    assert lines_of(picture, 80, 24)[1].rstrip() == f" console  {picture.console_url}"


def test_health_is_shown_until_the_vrm_falls_silent() -> None:
    picture = a_picture(8)
    picture.health = assess(Observations(services={"shop": "down"}))
    picture.problem_lines = ["shop is down"]
    assert {" health: outage", "   shop is down"} <= {*lines_of(picture, 80, 24)}
    picture.updated_at -= 10.0
    assert {" health: unknown", "   The VRM is not responding"} <= {*lines_of(picture, 80, 24)}


def test_a_roll_under_way_has_a_line() -> None:
    picture = a_picture(2)
    roll = {"task": "t-7", "hosts": [{}, {}], "remaining": ["h2"], "duration_s": 5, "reason": ""}
    picture.rolls = [roll]
    assert any("t-7: 1 of 2 hosts done" in line for line in lines_of(picture, 80, 24))
