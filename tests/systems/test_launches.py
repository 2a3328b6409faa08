"""Launched datacenters in both worlds, with what is served beside them."""

import json
import os
import re
import shutil
import ssl
from urllib.request import HTTPCookieProcessor, HTTPSHandler, ProxyHandler, Request, build_opener

import pytest

from tests.support.systems import stand_in_programs
from tests.support.systems.laptop import WINDOWS, WINE, until
from tests.systems.estates import LAST_HOST, TINY

pytestmark = pytest.mark.live

WORLDS = ("simulated", "live")


@pytest.fixture(autouse=True)
def tiny(laptop):
    laptop.write("tiny.yaml", TINY)


def fetch(url, method="GET", **headers):
    """Return the headers and the content of a page on this machine."""
    unchecked = HTTPSHandler(context=ssl._create_unverified_context())
    request = Request(url, headers=headers, method=method)
    with build_opener(ProxyHandler({}), HTTPCookieProcessor(), unchecked).open(
        request, timeout=60
    ) as answer:
        return answer.headers, answer.read().decode()


def wait_for_database(laptop, away_from):
    """Return the host of the database once it runs on another one."""

    def host():
        vm = laptop.json("vm", "show", "db")
        return vm["state"] == "running" and vm["host"] != away_from and vm["host"]

    return until(host, "the restart")


def shut_down(laptop, *options):
    laptop.fusion("down", *options)
    assert laptop.processes() == []
    assert [each.name for each in laptop.temporary.glob("fusion-ray-*")] == []


@pytest.mark.parametrize("world", WORLDS)
def test_a_datacenter_migrates_fails_over_and_is_resumed(laptop, world):
    up = laptop.json("up", "tiny.yaml", "--world", world, "--api", "--detach")
    assert up["world"] == world
    assert "<html" in fetch(up["console_url"])[1]
    assert "fusion_vrm_clock_seconds" in fetch(up["metrics_url"])[1]
    login = {"X-Auth-User": up["api_user"], "X-Auth-Key": up["api_password"]}
    token = fetch(f"{up['api_url']}/service/session", "POST", **login)[0]["X-Auth-Token"]
    assert "tiny" in fetch(f"{up['api_url']}/service/sites", **{"X-Auth-Token": token})[1]
    audit = laptop.json("audit")
    unchecked = " ".join(audit["unchecked"])
    assert ("ports" in audit["checked"], "ports of" in unchecked) == (not WINE, WINE)
    assert ("files" in audit["checked"], "file permissions" in unchecked) == (not WINDOWS, WINDOWS)

    first = laptop.json("vm", "show", "db")["host"]
    laptop.fusion("vm", "migrate", "db")
    second = wait_for_database(laptop, away_from=first)
    laptop.fusion("host", "crash", second)
    assert wait_for_database(laptop, away_from=second) == first
    laptop.fusion("host", "on", second)
    laptop.fusion("vm", "create", "new", "--vcpus", "1", "--memory", "1GiB")
    laptop.fusion("state", "save", "before")
    laptop.fusion("state", "save", "before")
    laptop.fusion("collect", "--out", "for support")
    shut_down(laptop)

    laptop.fusion("up", "--resume", "--state", "before", "--world", "simulated", "--detach")
    assert laptop.json("vm", "show", "new")["name"] == "new"
    shut_down(laptop, "--keep")
    laptop.fusion("state", "delete", "before")


@pytest.mark.parametrize("world", WORLDS)
def test_ctrl_c_shuts_a_datacenter_down(laptop, world):
    command = laptop.start("fusion", "up", "tiny.yaml", "--world", world)
    assert command.process.stdout.readline().startswith(b"tiny is up")
    command.press_ctrl_c()
    command.end()
    assert laptop.processes() == []
    assert not (laptop.home / "tiny" / "run.json").exists()


def test_a_hang_ends_with_the_last_of_its_faults(laptop):
    laptop.write("last.py", LAST_HOST)
    policy = f"{laptop.folder / 'last.py'}:LastHost"
    laptop.fusion("up", "tiny.yaml", "--policy", policy, "--detach")
    assert laptop.json("vm", "show", "db")["host"] == "h2"
    for _ in range(2):
        laptop.fusion("chaos", "inject", "host_hang", "h2")
    assert wait_for_database(laptop, away_from="h2") == "h1"
    laptop.fusion("chaos", "heal")
    until(lambda: laptop.json("host", "show", "h2")["state"] == "normal", "the return of h2")
    shut_down(laptop)


@pytest.mark.parametrize("world", WORLDS)
def test_pairs_fail_over_and_copy_their_stores(laptop, world):
    laptop.write("pairs.yaml", f"{TINY}vrm: {{standby: true}}\nstorage: {{standby: true}}\n")
    laptop.fusion("up", "pairs.yaml", "--world", world, "--detach")
    for kind, target in (("vrm_crash", "vrm"), ("array_crash", "san-1")):
        laptop.fusion("chaos", "inject", kind, target, "--for", "15s")
    until(lambda: "health: ok" in laptop.fusion("status", code=None), "the return of both pairs")
    laptop.fusion("vm", "migrate", "db")
    shut_down(laptop, "--keep")


def test_the_library_launches_a_datacenter(laptop):
    source = """
from cluster import Datacenter
with Datacenter.launch("tiny.yaml") as dc:
    db = dc.vms["db"]
    before = db.host
    with dc.fault("host_crash", before):
        dc.wait_until(lambda: db.state == "running" and db.host != before)
    print(db.state)
"""
    assert laptop.python(source) == "running\n"
    laptop.wait_until_nothing_runs()


def test_a_hundred_hosts_need_more_files_than_macos_grants_at_first(laptop):
    laptop.write("big.yaml", TINY.replace("count: 2", "count: 100"))
    limit = "import resource; resource.setrlimit(resource.RLIMIT_NOFILE, (256, -1))"
    command = "import sys; sys.argv[1:] = 'up big.yaml --world simulated --detach'.split()"
    laptop.python(
        f"{'' if WINDOWS else limit}\n{command}\nfrom cluster.cli.entry import main; main()"
    )
    assert len(laptop.json("host", "list")["hosts"]) == 100
    shut_down(laptop)


def test_the_demonstration_tells_its_story(laptop):
    told = laptop.fusion("demo")
    story = (
        "shop is up",
        r"metrics +http://\S+/metrics",
        "Agent +gRPC at",
        "db.0",  # the last port of the traced packet
        r"done +VM report-\d from cna-a1 to cna-\w+: cna-a1 is overloaded",
        "web-01: moved .* of downtime",
        "2 +paused",
        "down: shop",
        "booting db",
        "fail: Downtime",
    )
    assert re.search("(?s:.*)".join(story), told), told
    recovery = told.partition("$ fusion failover list")[2].partition("$ fusion down")[0]
    assert re.search("pay +cna-b4", recovery)
    assert re.search("db +cna-b4", recovery)
    assert (laptop.folder / "demo-report" / "report.html").exists()
    assert laptop.processes() == []
    assert not laptop.home.exists()
    assert list(laptop.temporary.glob("fusion-demo-*")) == []


@pytest.mark.parametrize("at", [b"$ fusion up", b"$ fusion status"])
def test_ctrl_c_ends_the_demonstration(laptop, at):
    command = laptop.start("fusion", "demo")
    assert any(line.startswith(at) for line in command.process.stdout)
    until(lambda: list(laptop.temporary.glob("fusion-demo-*/home/shop/run.json")), "the launch")
    command.press_ctrl_c()
    command.end(code=130)
    laptop.wait_until_nothing_runs()
    assert list(laptop.temporary.glob("fusion-demo-*")) == []


@pytest.fixture
def observers(laptop):
    """Put stand-ins for Prometheus and Grafana on the path, unless the programs are there."""
    programs = laptop.folder / "my programs"
    for name in ("prometheus", "grafana"):
        if shutil.which(name) is None:
            stand_in_programs.install(programs, name)
    laptop.variables["PATH"] = f"{programs}{os.pathsep}{laptop.variables['PATH']}"


def shown_by(command):
    """Return the document that a running command prints."""
    lines = []
    for line in command.process.stdout:
        lines.append(line)
        if line.rstrip() == b"}":
            return json.loads(b"".join(lines))
    raise AssertionError(command.end(code=None) + command.err)


@pytest.mark.usefixtures("observers")
@pytest.mark.parametrize("is_killed", [False, True])
def test_a_record_is_observed_and_its_programs_end_with_the_command(laptop, is_killed):
    laptop.fusion("sim", "tiny.yaml", "--for", "1m", "--out", "run")
    command = laptop.start("fusion", "observe", "run", "--json")
    shown = shown_by(command)
    fetch(f"{shown['prometheus_url']}/-/ready")
    fetch(f"{shown['grafana_url'].partition('/d/')[0]}/api/health")
    if is_killed:
        command.process.kill()
    else:
        command.press_ctrl_c()
        command.end()
    laptop.wait_until_nothing_runs()


@pytest.mark.usefixtures("observers")
def test_prometheus_is_told_of_a_second_site(laptop):
    up = laptop.json("up", "two-sites", "--world", "simulated", "--observe", "--detach")
    status = f"{up['prometheus_url']}/api/v1/status/config"
    (link,) = until(lambda: list(laptop.home.glob("*/run-*/prometheus-data.link")), "the link")
    second_site = link.parents[1].name

    def has_reloaded():
        answer = json.loads(fetch(status)[1])
        return answer["reloads"] if "reloads" in answer else second_site in answer["data"]["yaml"]

    until(has_reloaded, "the new configuration")
    shut_down(laptop)
