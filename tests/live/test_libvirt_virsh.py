"""virsh with made-up hosts: what users type, and what they read."""

from __future__ import annotations

import re
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.support.frontends.libvirt_clients import ServedHosts, needs_virsh, served_hosts
from tests.support.launches.live_launch import eventually

pytestmark = [pytest.mark.live, pytest.mark.timeout(60), needs_virsh]

READS = (
    ("domstate web-01 --reason", r"running \(booted\)"),
    ("dominfo web-01", r"Max memory: +2097152 KiB"),
    ("domstats web-01", "cpu.time=[1-9]"),
    ("dumpxml web-01", '<source file="/fusion/ds-01/vol-00000001" />'),
    ("dumpxml --inactive web-01", '<domain type="kvm">'),
    ("vcpuinfo web-01", "CPU Affinity: +y{16}$"),
    ("nodeinfo", r"CPU\(s\): +16\n.*2400 MHz"),
    ("nodecpustats", "user: +[1-9]"),
    ("freecell --all", r"0: +\d+ KiB\n +1: +\d+ KiB"),
    ("capabilities", '<cells num="2">'),
    ("hostname", "^cna-01$"),
    ("domblkstat web-01 vda", "rd_bytes 16777216"),
    ("domblkinfo web-01 vda", "Capacity: +21474836480"),
    ("domifstat web-01 vnet0", "rx_bytes 1048576"),
    ("dommemstat web-01", "unused 1175552"),
    ("domifaddr web-01", r"10\.0\.0\.2/24"),
    ("pool-list", "ds-01 +active"),
    ("vol-list ds-01", "vol-00000001 +/fusion/ds-01/vol-00000001"),
    ("vcpucount web-01", "current +config +2"),
    ("cpu-stats web-01 --total", "cpu_time"),
    ("net-list", "default +active"),
)
REFUSED = (
    ("start web-01", "Domain is already active"),
    ("resume web-01", "resume is refused: web-01 is running"),
    ("start web-04 --paused", "cannot start a VM paused"),
    ("shutdown web-01 --mode agent", "cannot query a guest agent"),
    ("setvcpus web-01 8 --maximum --config", "omit --maximum"),
    ("setvcpus web-04 4 --live", "domain is not running"),
    ("migrate --live --p2p --suspend web-01 qemu+tcp://cna-02/system", "paused at its destination"),
    ("migrate --live --p2p --dname b web-01 qemu+tcp://cna-02/system", "destination_name"),
    ("migrate --p2p web-01 qemu+tcp://cna-02/system", "add --live"),
    ("shutdown web-04", "domain is not running"),
    ("vcpucount web-04 --live --active", "domain is not running"),
    ("undefine web-01", "cannot undefine web-01 while it is running"),
    ("dominfo nobody", "failed to get domain 'nobody'"),
    ("screenshot web-01", "not supported by the connection driver: virDomainScreenshot"),
    (
        "qemu-monitor-command web-01 --hmp info",
        "not supported by the connection driver: virDomainQemuMonitorCommand",
    ),
)


@contextmanager
def watched(
    served: ServedHosts, host: str = "cna-01", options: tuple[str, ...] = ()
) -> Iterator[subprocess.Popen[str]]:
    """Print all events of a host. It has registered for them when the block begins."""
    before = served.callbacks(host)
    command = ["virsh", *options, "-c", served.uri(host), "event", "--all", "--loop"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as events:
        try:
            eventually("registered", lambda: served.callbacks(host) >= before + 20)
            yield events
        finally:
            events.terminate()


def next_events(events: subprocess.Popen[str], count: int) -> list[str]:
    """Return what happened to VMs, without their names."""
    assert events.stdout is not None
    lines = [events.stdout.readline().strip() for _ in range(count)]
    return [
        re.sub(r"event '(lifecycle)?(.*?)' for domain '.*?'(: )?", r"\2", line) for line in lines
    ]


@pytest.fixture
def served(tmp_path: Path) -> Iterator[ServedHosts]:
    with served_hosts(tmp_path) as hosts:
        yield hosts


def test_lists_show_running_and_stopped_vms(served: ServedHosts) -> None:
    running = re.findall(r"^ *(\d+) +(\S+) +running", served.virsh("list").stdout, re.MULTILINE)
    assert [name for _, name in running] == [f"web-0{number}" for number in (1, 2, 3, 5, 6, 7)]
    everything = served.virsh("list --all").stdout
    assert re.search(r"- +web-04 +shut off", everything)
    assert re.search(r"- +web-08 +shut off", everything)


def test_commands_that_read(served: ServedHosts) -> None:
    for command, pattern in READS:
        done = served.virsh(command)
        assert done.returncode == 0, done.stderr
        assert re.search(pattern, done.stdout, re.MULTILINE), done.stdout


def test_refusals_name_their_reason(served: ServedHosts) -> None:
    for command, reason in REFUSED:
        done = served.virsh(command)
        assert done.returncode == 1, done.stdout
        assert reason in done.stderr


def test_orders_have_their_effect_with_the_answer(served: ServedHosts) -> None:
    for command, state in (
        ("suspend web-01", "paused (user)"),
        ("resume web-01", "running (unpaused)"),
        ("reboot web-01", "running (unpaused)"),
        ("shutdown web-01", "shut off (shutdown)"),
        ("start web-01", "running (booted)"),
        ("reset web-01", "running (booted)"),
        ("destroy web-01", "shut off (destroyed)"),
    ):
        done = served.virsh(command)
        assert done.returncode == 0, done.stderr
        assert served.virsh("domstate web-01 --reason").stdout == state


def test_vms_are_defined_and_undefined(served: ServedHosts, tmp_path: Path) -> None:
    file = tmp_path / "new.xml"
    file.write_text("<domain type='kvm'><name>new</name><memory unit='GiB'>1</memory></domain>")
    assert served.virsh(f"define {file}").returncode == 0
    assert served.virsh("domstate new").stdout == "shut off"
    assert served.virsh("autostart new").returncode == 0
    assert "Autostart:      enable" in served.virsh("dominfo new").stdout
    assert served.virsh("undefine new").returncode == 0
    assert "failed to get domain 'new'" in served.virsh("domstate new").stderr


def test_sizes_of_a_vm_change(served: ServedHosts) -> None:
    for command in ("setvcpus web-01 4", "setmaxmem web-04 3G --config", "setmem web-01 4G"):
        done = served.virsh(command)
        assert done.returncode == 0, done.stderr
    one, other = (served.hosts["cna-01"].named(name) for name in ("web-01", "web-04"))
    assert (one.vcpus, one.memory_kib, other.memory_kib) == (4, 4 << 20, 3 << 20)


def test_an_edit_is_for_the_next_start(
    served: ServedHosts, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("VISUAL", raising=False)
    monkeypatch.setenv("EDITOR", "sed -i 's/>2<.vcpu/>3<\\/vcpu/'")
    done = served.virsh("edit web-01")
    assert done.returncode == 0, done.stderr
    assert served.virsh("vcpucount web-01 --live --active").stdout == "2"
    assert served.virsh("vcpucount web-01 --config --active").stdout == "3"


def test_volumes_are_created_filled_and_deleted(served: ServedHosts, tmp_path: Path) -> None:
    image = tmp_path / "image"
    image.write_bytes(bytes(1 << 20))
    for command in (
        "vol-create-as ds-01 new 5G --allocation 0 --format qcow2 --backing-vol free",
        f"vol-upload new {image} ds-01",
    ):
        assert served.virsh(command).returncode == 0
    shown = served.virsh("vol-dumpxml new ds-01").stdout
    assert '<format type="qcow2" />' in shown
    assert "<path>/fusion/ds-01/free</path>" in shown
    assert "Vol new deleted" in served.virsh("vol-delete new ds-01").stdout
    assert "is in use" in served.virsh("vol-delete vol-00000001 ds-01").stderr


def test_read_only_clients_cannot_give_orders(served: ServedHosts) -> None:
    for options, host in ((("-r",), "cna-01"), ((), "cna-01-ro")):
        assert (
            "read only access prevents"
            in served.virsh("destroy web-01", *options, host=host).stderr
        )
    assert served.virsh("domstate web-01").stdout == "running"


def test_vm_migrates_to_the_host_in_the_address(served: ServedHosts) -> None:
    with watched(served) as source, watched(served, "cna-02") as destination:
        done = served.virsh("migrate --live --p2p web-03 qemu+tcp://cna-02/system")
        assert done.returncode == 0, done.stderr
        assert "failed to get domain 'web-03'" in served.virsh("domstate web-03").stderr
        assert (
            served.virsh("domstate web-03 --reason", host="cna-02").stdout == "running (migrated)"
        )
        assert next_events(source, 2) == ["Stopped Migrated", "Undefined Removed"]
        assert next_events(destination, 3) == [
            "Defined Added",
            "Started Migrated",
            "Resumed Migrated",
        ]


def test_migration_by_the_client_is_refused_with_the_remedy(served: ServedHosts) -> None:
    done = served.virsh(f"migrate --live web-01 {served.uri('cna-02')}")
    assert (done.returncode, "--p2p" in done.stderr) == (1, True)


def test_events_come_in_their_order(served: ServedHosts) -> None:
    with watched(served) as events:
        for command in ("suspend", "resume", "reboot", "shutdown", "start", "destroy"):
            assert served.virsh(f"{command} web-01").returncode == 0
        assert next_events(events, 7) == [
            "Suspended Paused",
            "Resumed Unpaused",
            "reboot",
            "Shutdown Finished",
            "Stopped Shutdown",
            "Started Booted",
            "Stopped Destroyed",
        ]


def test_clients_of_a_host_without_power_end(served: ServedHosts) -> None:
    with watched(served) as events:
        served.thread.loop.call_soon_threadsafe(served.sockets["cna-01"].close)
        assert events.wait() == 1
    assert "Connection refused" in served.virsh("list").stderr


def test_clients_of_a_host_that_hangs_give_up(served: ServedHosts) -> None:
    goes_on = threading.Event()
    with watched(served, options=("-k", "1", "-K", "2")) as events:
        served.thread.loop.call_soon_threadsafe(goes_on.wait)
        try:
            assert events.wait() == 1
        finally:
            goes_on.set()
    assert served.virsh("domstate web-01").stdout == "running"


def test_without_the_vrm_only_orders_fail(served: ServedHosts) -> None:
    served.hosts["cna-01"].manager_answers = False
    assert "the VRM is not responding" in served.virsh("suspend web-01").stderr
    assert served.virsh("domstate web-01").stdout == "running"
