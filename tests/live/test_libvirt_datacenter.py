"""virsh with the hosts of a launched datacenter: orders, and the failures that clients see."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.support.frontends.libvirt_clients import needs_virsh, virsh
from tests.support.launches.live_launch import Launched, becomes, brought_up, eventually

pytestmark = [pytest.mark.live, pytest.mark.both_worlds, needs_virsh]

HOSTS = ["cna-01", "cna-02", "cna-03"]
FILE = """
datacenter: virt
heartbeat: {interval: 1s, misses: 6}
networks: {}
hosts:
  - {name: "cna-{:02d}", count: 3, cores: 8, mhz: 2600, memory: 64GiB}
vms:
  - {name: "web-{:02d}", count: 3, vcpus: 2, mhz: 2000, memory: 2GiB, boot: 1s, disk: desktop}
"""


@dataclass
class Site:
    """A datacenter whose hosts answer clients of libvirt."""

    up: Launched

    def uri(self, host: str) -> str:
        places = self.up.state.libvirt
        assert places is not None
        return places.uri(host)

    def virsh(self, host: str, command: str, *options: str) -> subprocess.CompletedProcess[str]:
        return virsh(self.uri(host), command, *options)

    def done(self, host: str, command: str) -> str:
        """Return the output of a command that succeeds."""
        done = self.virsh(host, command)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def listed(self, *hosts: str) -> dict[str, list[str]]:
        """Return the states in which hosts list each VM."""
        found: dict[str, list[str]] = {}
        for host in hosts or HOSTS:
            for vm in self.done(host, "list --all --name").split():
                found.setdefault(vm, []).append(self.done(host, f"domstate {vm}"))
        return found

    def host_of(self, vm: str) -> str:
        """Return the host on which the VRM has a VM; empty if it is off."""
        vms = self.up.told("vm", "list")["vms"]
        return next(each["host"] or "" for each in vms if each["name"] == vm)

    @contextmanager
    def inflicted(self, *fault: str) -> Iterator[None]:
        """Let a fault last during the block."""
        self.up.told("chaos", "inject", *fault)
        try:
            yield
        finally:
            self.up.told("chaos", "heal")

    @contextmanager
    def watched(self, host: str, vm: str, seen: Path) -> Iterator[None]:
        """Write the events of a host to ``seen``, which has those of ``vm`` when the block begins:
        it is paused until the first one arrives.
        """

        def disturbed() -> str:
            self.done(host, f"suspend {vm}")
            self.done(host, f"resume {vm}")
            return seen.read_text()

        command = ["virsh", "-c", self.uri(host), "event", "--event", "lifecycle", "--loop"]
        with seen.open("w") as file, subprocess.Popen(command, stdout=file) as events:
            try:
                eventually("an event", disturbed)
                yield
            finally:
                events.terminate()


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Site]:
    folder = tmp_path_factory.mktemp("libvirt")
    file = folder / "virt.yaml"
    file.write_text(FILE, encoding="utf-8")
    with brought_up(folder, str(file), "--libvirt") as up:
        yield Site(up)
        sockets = Path(up.state.folder) / "libvirt"
        assert sockets.exists()
        up.stop()
        assert not sockets.exists()


def test_orders_change_the_lists_of_hosts(site: Site, tmp_path: Path) -> None:
    hosts = [site.host_of(f"web-0{number}") for number in (1, 2, 3)]
    assert site.listed() == {f"web-0{number}": ["running"] for number in (1, 2, 3)}
    here, there = hosts[:2]
    site.done(here, "shutdown web-01")
    becomes(lambda: site.done(here, "domstate web-01 --reason"), "shut off (shutdown)")
    site.done(here, "start web-01")
    assert site.done(here, "domstate web-01 --reason") == "running (booted)"
    becomes(lambda: site.host_of("web-01"), here)
    becomes(lambda: site.up.told("vm", "list")["vms"][0]["state"], "running")
    seen = tmp_path / "events"
    with site.watched(there, "web-02", seen):
        site.done(here, f"migrate --live --p2p web-01 qemu+tcp://{there}/system")
        assert site.listed(here) == {}
        assert site.listed(there) == {"web-01": ["running"], "web-02": ["running"]}
        what = "Defined Added", "Started Migrated", "Resumed Migrated"
        expected = [f"event 'lifecycle' for domain 'web-01': {each}" for each in what]
        becomes(
            lambda: [line for line in seen.read_text().splitlines() if "web-01" in line], expected
        )


def test_figures_grow(site: Site) -> None:
    host = site.host_of("web-02")

    def figures() -> dict[str, int]:
        text = site.done(host, "domstats web-02 --cpu-total --block")
        return {name: int(value) for name, value in re.findall(r"(\S+)=(\d+)$", text, re.MULTILINE)}

    counters = ["cpu.time", "block.0.rd.bytes", "block.0.wr.reqs"]
    becomes(lambda: [name for name in counters if figures()[name] > 0], counters)
    before = figures()
    becomes(lambda: [name for name in counters if figures()[name] > before[name]], counters)


def test_defined_vms_are_those_of_the_vrm(site: Site, tmp_path: Path) -> None:
    file = tmp_path / "new.xml"
    file.write_text(
        "<domain type='kvm'><name>new</name><memory unit='GiB'>1</memory><vcpu>2</vcpu>"
        "<os><type>hvm</type></os><devices><interface type='network'><source network='default'/>"
        "</interface></devices></domain>"
    )
    site.done("cna-03", f"define {file}")
    assert site.listed()["new"] == ["shut off"]
    site.done("cna-03", "start new")
    assert site.host_of("new") == "cna-03"
    assert "default" in site.done("cna-03", "domiflist new")
    site.done("cna-03", "destroy new")
    site.done("cna-03", "undefine new")
    assert "new" not in site.listed()
    assert "new" not in [vm["name"] for vm in site.up.told("vm", "list")["vms"]]


def test_without_the_vrm_only_orders_fail(site: Site) -> None:
    host = site.host_of("web-02")
    with site.inflicted("vrm_crash"):
        assert "the VRM is not responding" in site.virsh(host, "suspend web-02").stderr
        assert site.listed(host)["web-02"] == ["running"]
    eventually("the VRM answers", lambda: site.virsh(host, "suspend web-02").returncode == 0)
    site.done(host, "resume web-02")


def test_clients_end_with_their_host(site: Site) -> None:
    lost = site.host_of("web-02")
    others = [host for host in HOSTS if host != lost]
    assert site.up.fusion("host", "crash", lost).returncode == 0
    assert "Connection refused" in site.virsh(lost, "list").stderr
    becomes(lambda: site.listed(*others).get("web-02"), ["running"])
    site.up.told("host", "on", lost)
    assert site.listed(lost) == {}


def test_clients_of_a_host_that_hangs_give_up(site: Site) -> None:
    host = site.host_of("web-03")
    with site.inflicted("host_hang", host):
        command = ["virsh", "-k", "1", "-K", "2", "-c", site.uri(host), "list"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL) as client:
            becomes(lambda: site.host_of("web-03") not in ("", host), True)
            assert client.poll() is None  # new clients wait until it goes on
            site.up.told("chaos", "heal")
            assert client.wait(30) == 0
    becomes(lambda: site.listed()["web-03"], ["running"])
