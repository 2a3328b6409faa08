"""Lives of real programs: each event of a guest, in both worlds, as a program sees it."""

from __future__ import annotations

import select
from contextlib import closing, contextmanager

import pytest

from cluster import Datacenter, Refused
from tests.support.launches import shared_ray
from tests.support.launches.live_launch import becomes
from tests.support.programs.witnesses import (
    PORT,
    Witness,
    skip_without_namespaces,
    until,
    witness_vm,
)

pytestmark = pytest.mark.live

VMS = [
    witness_vm(
        "a",
        {"stop_timeout": "200ms", "environment": {"GREETING": "${VM} $HOME $${VM}"}},
        shutdown="1s",
        volumes=[{"size": "5GiB", "datastore": "small"}],
    ),
    witness_vm("always", {"restart": "always", "files": {"etc/name": "${VM}"}}),
    witness_vm("never", {"restart": "never"}),
    witness_vm("later", created_at="8s"),
    witness_vm("spare", start=False),
]
FILE = {
    "datacenter": "lives",
    "heartbeat": {"interval": "500ms", "misses": 6},
    "storage": {
        "renewal": "1s",
        "lease": "3s",
        "arrays": [
            {
                "name": "san",
                "datastores": [
                    {"name": "large", "capacity": "1PiB"},
                    {"name": "small", "capacity": "10GiB"},
                ],
            }
        ],
    },
    "hosts": [{"name": "cna-{}", "count": 3, "cores": 8, "mhz": 2400, "memory": "64GiB"}],
    "networks": {
        "subnets": [{"name": "front", "vlan": 10, "network": "10.1.0.0/24", "gateway": "10.1.0.1"}],
        "port_groups": [{"name": "front", "subnet": "front"}],
    },
    "vms": [vm | {"nics": [{"port_group": "front"}]} for vm in VMS],
    "clients": [{"vms": "a", "every": "200ms", "size": "1MiB"}],
}


@pytest.fixture(scope="module", params=["simulated", "live"])
def launched(request, tmp_path_factory):
    skip_without_namespaces()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FUSION_HOME", str(tmp_path_factory.mktemp("home")))
        for name, value in (shared_ray.variables() if request.param == "live" else {}).items():
            patch.setenv(name, value)
        start = Datacenter.launch if request.param == "live" else Datacenter.simulate
        with start(FILE, run_programs=True, publish=[f"0={vm['name']}:{PORT}" for vm in VMS]) as dc:
            # Its start must not meet the fault of some test.
            dc.wait_until(lambda: "later" in dc.vms and dc.vms["later"].state == "running")
            witnesses = [Witness(dc, vm["name"]) for vm in VMS]
            yield dc
            assert [it.name for it in witnesses if it.logged("twice")] == []
        assert [it.name for it in witnesses if it.processes()] == []


@pytest.fixture
def dc(launched):
    launched.faults.heal()
    launched.wait_until(lambda: all(host.state == "normal" for host in launched.hosts))
    launched.wait_until(lambda: launched.vms["a"].state == "running")
    return launched


@pytest.fixture
def a(dc):
    return Witness(dc, "a")


@contextmanager
def going_on(witness):
    """Expect a pause in the block, after which the same process has the same connection."""
    with closing(witness.connect()) as conversation:
        token = conversation.ask()["token"]
        pauses, seen = len(witness.events("continued")), len(witness.logged("sigcont", token))
        yield
        until(lambda: len(witness.events("continued")) > pauses)
        assert conversation.ask()["token"] == token
        until(lambda: len(witness.logged("sigcont", token)) > seen)


@contextmanager
def starting_anew(witness):
    """Expect a new process after the block, with the address and the files of the old one."""
    before, old = witness.ask(), witness.processes()
    (witness.data / "kept").write_text(before["token"])
    yield before["token"]
    after = witness.wait_for_new_start(before["token"])
    assert (after["address"], after["folder"]) == (before["address"], before["folder"])
    assert (witness.data / "kept").read_text() == before["token"]
    assert old.keys().isdisjoint(witness.processes())


def test_a_program_has_a_machine_of_its_own(dc, a):
    seen = a.ask()
    assert (seen["name"], seen["folder"]) == ("a", "/vm-data")
    assert seen["greeting"] == "a $HOME ${VM}"
    assert seen["user"] != 0
    assert not seen["has_default_route"]
    assert seen["processes"] == 3  # with the first one, and its child
    addresses = {port.vm: port.address for port in dc.net.ports}
    assert seen["address"] == addresses["a"]
    for name in ("a", "never", "spare"):
        becomes(lambda name=name: a.ask(f"resolve {name}"), addresses[name])
    assert a.ask("resolve nobody") is None
    assert (Witness(dc, "always").data / "etc" / "name").read_text() == "always"
    assert Witness(dc, "spare").processes() == {}


def test_a_record_names_no_program_and_does_not_repeat(dc, tmp_path):
    if dc.world == "simulated":
        assert dc.digest is None
    dc.write_run(tmp_path / "run")
    texts = [it.read_bytes() for it in (tmp_path / "run").rglob("*") if it.is_file()]
    assert not any(b"witness_program" in text for text in texts)
    assert any(b"does not repeat exactly" in text for text in texts)
    assert (tmp_path / "run" / "programs" / "logs" / "a.jsonl").exists()


def test_a_migration_pauses_it(a):
    source = a.vm.host
    with going_on(a):
        a.vm.migrate()
    assert a.status["host"] == a.vm.host != source


def test_a_snapshot_pauses_it(a):
    with going_on(a):
        a.vm.snapshot("with-memory", memory=True)


def test_an_operator_pauses_all_its_processes(dc, a):
    with going_on(a):
        a.vm.pause()
        a.wait_until_stopped()
        dc.run("100ms")
        a.vm.resume()


def test_it_goes_on_after_a_hibernation(a):
    with going_on(a):
        a.vm.hibernate()
        a.wait_until_stopped()
        becomes(lambda: a.status["host"], "")
        a.vm.wake()


def storage_fault(dc, *words, **options):
    with pytest.warns(RuntimeWarning, match="real programs keep writing"):
        return dc.fault(*words, **options)


def test_the_end_of_a_lease_pauses_it(dc, a):
    with going_on(a), dc.fault("partition", a.vm.host, planes="storage"):
        a.wait_until_stopped()
        assert "lease" in a.status["cause"]
        dc.run("100ms")


def test_a_full_datastore_pauses_it(dc, a):
    with going_on(a), storage_fault(dc, "full_datastore", "small"):
        a.wait_until_stopped()
        assert "is full" in a.status["cause"]
        dc.run("100ms")


def test_a_host_that_hangs_pauses_it(dc, a):
    with going_on(a), dc.fault("host_hang", a.vm.host):
        a.wait_until_stopped()
        dc.run("100ms")


def test_a_guest_that_hangs_is_paused_until_it_boots(dc, a):
    with starting_anew(a) as token:
        dc.fault("guest_hang", "a")
        a.wait_until_stopped()
        a.vm.reboot("force")
    assert a.logged("sigterm", token) == []


def test_a_crash_of_its_guest_kills_it(dc, a):
    with starting_anew(a) as token:
        dc.fault("guest_crash", "a")
    assert a.logged("sigterm", token) == []


def test_a_forced_stop_is_silent_until_the_next_boot(dc, a):
    with starting_anew(a) as token, closing(a.connect()) as conversation:
        conversation.ask()
        a.vm.stop("force")
        a.wait_until_gone()
        dc.run("300ms")
        assert select.select([conversation.socket], [], [], 0)[0] == []
        a.vm.start()
        with pytest.raises(ConnectionError):
            conversation.ask()
    assert a.logged("sigterm", token) == []


def test_a_safe_reboot_asks_it_to_end(a):
    with starting_anew(a) as token:
        a.vm.reboot()
    until(lambda: a.logged("sigterm", token))


def test_a_safe_stop_kills_it_after_the_stated_time(a):
    with starting_anew(a) as token:
        a.ask("stubborn")
        a.vm.stop()
        a.wait_until_gone()
        assert a.logged("sigterm", token)
        assert [it["kind"] for it in a.events("killed", "off")[-2:]] == ["killed", "off"]
        a.vm.start()


def test_it_is_restarted_elsewhere_after_the_death_of_its_host(dc, a):
    host = a.vm.host
    with starting_anew(a) as token:
        dc.fault("host_crash", host)
        a.wait_until_gone()
    assert a.logged("sigterm", token) == []
    assert a.status["host"] not in ("", host)


def test_a_fenced_program_never_goes_on(dc, a):
    host = a.vm.host
    with starting_anew(a) as token:
        hang = dc.fault("host_hang", host)
        a.wait_until_stopped()
        pauses = a.logged("sigcont", token)
    now = a.ask()["token"]
    hang.heal()
    dc.wait_until(lambda: dc.hosts[host].state == "normal")
    assert a.logged("sigcont", token) == pauses
    assert (a.ask()["token"], a.status["host"] != host) == (now, True)


def test_its_standby_continues_it(dc, a):
    a.vm.protect()
    host = a.vm.host
    with going_on(a):
        dc.fault("host_crash", host)
    assert a.status["host"] not in ("", host)
    dc.faults.heal()
    dc.wait_until(lambda: a.vm.host != host and a.vm.state == "running")
    a.vm.unprotect()


@pytest.mark.parametrize(
    ("vm", "code", "again"),
    [("a", 3, True), ("a", 0, False), ("always", 0, True), ("never", 3, False)],
)
def test_its_policy_decides_after_its_own_end(dc, vm, code, again):
    witness = Witness(dc, vm)
    token, ended = witness.ask()["token"], len(witness.events("ended"))
    with pytest.raises(ConnectionError):
        witness.ask(f"exit {code}")
    text = f"exited with code {code}; it {'is restarting' if again else 'stays off'}"
    until(lambda: [it for it in dc.events if f"({vm})" in it.message and text in it.message])
    assert len(witness.events("ended")) == ended + 1
    if not again:
        dc.run("300ms")
        assert (witness.status["state"], witness.status["exit_code"]) == ("ended", code)
        failed = [it.vm for it in dc.alarms if it.name == "program.ended"]
        assert failed == ([vm] if code else [])
        witness.vm.reboot("force")
    witness.wait_for_new_start(token)


def test_a_pause_of_the_datacenter_stops_it(dc, a):
    with going_on(a):
        dc.time.pause()
        a.wait_until_stopped()
        since_s = dc.time.paused_s
        until(lambda: dc.time.paused_s > since_s + 0.1)
        dc.time.resume()
    assert a.client.ask("status")["pauses"] == 1


def test_time_keeps_its_speed(dc):
    with pytest.raises(Refused, match="real programs need real time"):
        dc.time.set_speed(2)
    with pytest.raises(Refused, match="real programs need real time"):
        dc.time.advance("1m")
    with pytest.raises(Refused, match="real programs need real time"):
        dc.run("1m", skip_quiet=True)
    assert dc.time.speed == 1


def test_a_vm_of_the_file_that_comes_later_has_it_until_its_deletion(dc, a):
    later = Witness(dc, "later")
    assert later.ask()["name"] == "later"
    dc.wait_until(lambda: later.vm.state == "running")
    later.vm.hibernate()
    later.wait_until_stopped()
    later.vm.delete()
    later.wait_until_gone()
    until(lambda: later.events("deleted"))
    assert not later.data.exists()
    assert a.ask("resolve later") is None
    dc.vms.create("later", vcpus=1, mhz=1000, memory="256MiB", boot="100ms", start=True)
    until(lambda: a.ask("resolve later"))
    assert (later.status["state"], later.processes()) == ("off", {})
