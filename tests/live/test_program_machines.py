"""Disks, files and addresses of VMs as their real programs see them, in both worlds."""

from __future__ import annotations

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import Datacenter, Refused, WaitTimeout
from cluster.programs.client import SupervisorClient
from cluster.programs.init import DATA
from cluster.simulated.world.saved_states import WorldState
from fusion.programs.addresses import mac_of
from tests.support.launches import shared_ray
from tests.support.launches.live_launch import becomes, eventually
from tests.support.programs.witnesses import skip_without_namespaces

pytestmark = pytest.mark.live

#: Prints the beginning and the end of each sync; another thread counts in a file.
WRITER = """
import os, threading, time
def count():
    while True:
        os.write(ticks, b"x"); time.sleep(0.01)
ticks = os.open("ticks", os.O_WRONLY | os.O_CREAT)
threading.Thread(target=count).start()
while True:
    began = time.monotonic(); os.fdatasync(ticks); print(began, time.monotonic()); time.sleep(0.02)
"""
#: Prints the duration of each relative of fsync, under frequent signals.
RELATIVES = """
import ctypes, json, mmap, os, signal, time
libc, file = ctypes.CDLL(None), os.open("file", os.O_RDWR | os.O_CREAT)
os.write(file, bytes(4096))
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.09, 0.09)
signal.siginterrupt(signal.SIGALRM, False)
def timed(call, *arguments):
    began = time.monotonic(); assert not call(*arguments); return time.monotonic() - began
zero = ctypes.c_long(0)
calls = [(libc.fsync, file), (libc.syncfs, file), (os.sync,), (mmap.mmap(file, 0).flush,),
         (libc.sync_file_range, file, zero, zero, 7), (os.fsync, os.open(".", 0))]
print(json.dumps([timed(*call) for call in calls]))
assert libc.fsync(99) == libc.fsync(os.pipe()[0]) == -1
signal.setitimer(signal.ITIMER_REAL, 0)
"""
#: Makes the syncs that fail or return at once on a real disk, and prints their errors.
NOT_WAITING = """
import ctypes, errno, mmap, os, tempfile
os.chdir(tempfile.mkdtemp(dir="."))
libc, file = ctypes.CDLL(None, use_errno=True), os.open("file", os.O_RDWR | os.O_CREAT)
os.write(file, bytes(4096)); os.mkfifo("fifo")
zero, page = ctypes.c_long(0), ctypes.byref(ctypes.c_char.from_buffer(mmap.mmap(file, 0)))
for call, *arguments in [
    (libc.fsync, os.open("fifo", os.O_RDWR)), (libc.fsync, os.open("file", os.O_PATH)),
    (libc.msync, page, 4096, 1), (libc.sync_file_range, file, zero, zero, 2),
]:
    print(errno.errorcode[ctypes.get_errno()] if call(*arguments) else "ok")
"""
#: Prints the number of failed syncs under a flood of signals whose handler lacks SA_RESTART.
UNDER_SIGNALS = """
import ctypes, os, signal
libc, file = ctypes.CDLL(None), os.open("file", os.O_RDWR | os.O_CREAT)
signal.signal(signal.SIGALRM, lambda *_: None)
signal.setitimer(signal.ITIMER_REAL, 0.0002, 0.0002)
print(sum(libc.fsync(file) != 0 for _ in range(300)))
signal.setitimer(signal.ITIMER_REAL, 0)
"""
#: Answers datagrams with the name of its VM, also those to a group.
ECHO = """
import socket
own = socket.socket(type=socket.SOCK_DGRAM); own.bind(("", 7))
own.setsockopt(0, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.1.1.1") + bytes(4))
listener = socket.create_server(("", 80))
while True:
    own.sendto(socket.gethostname().encode(), own.recvfrom(9)[1])
"""
ASK = """
import socket, sys
own = socket.socket(type=socket.SOCK_DGRAM); own.settimeout(0.7); own.sendto(b"?", (sys.argv[1], 7))
while True:
    print(own.recv(99).decode(), flush=True)
"""
FLOATING = "10.1.0.200"


def vm(name, code, host, **keys):
    program = {"run": [sys.executable, "-IS", "-c", code], **keys}
    size = {"vcpus": 1, "mhz": 1000, "memory": "256MiB", "boot": "100ms"}
    return {"name": name, **size, "initial_host": host, "program": program}


VMS = [
    vm("db", WRITER, "h1"),
    vm("one", ECHO, "h2", root=True, ready={"tcp": 80}),
    vm("two", ECHO, "h3", root=True, ready={"tcp": 80}),
]
FILE = {
    "datacenter": "machines",
    "heartbeat": {"interval": "1s", "misses": 20},
    "storage": {"lease": "30s", "renewal": "2s"},
    "hosts": [{"name": "h{}", "count": 3, "cores": 8, "mhz": 2400, "memory": "64GiB"}],
    "networks": {
        "subnets": [{"name": "front", "vlan": 10, "network": "10.1.0.0/24", "gateway": "10.1.0.1"}],
        "port_groups": [{"name": "front", "subnet": "front"}],
    },
    "vms": [each | {"nics": [{"port_group": "front"}]} for each in VMS],
}


@pytest.fixture(scope="module", params=["simulated", "live"])
def dc(request, tmp_path_factory):
    skip_without_namespaces()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FUSION_HOME", str(tmp_path_factory.mktemp("home")))
        for name, value in (shared_ray.variables() if request.param == "live" else {}).items():
            patch.setenv(name, value)
        start = Datacenter.launch if request.param == "live" else Datacenter.simulate
        with start(FILE, run_programs=True) as dc:
            yield dc


def writer_of(dc):
    if not SupervisorClient(dc._driver.run_folder).status()["delays_syncs"]:
        pytest.skip("this kernel cannot hold syncs")
    wait_for_sync(dc.vms["db"])
    return dc.vms["db"]


def syncs(db, since_s):
    """Return the beginnings and ends of the syncs that have begun since an instant, and ended."""
    found = (tuple(map(float, line.text.split())) for line in db.logs())
    return [each for each in found if each[0] > since_s]


def wait_for_sync(db):
    now_s = time.monotonic()
    return eventually("a sync", lambda: syncs(db, now_s))[0]


def shell(vm, script, *, check=True):
    done = vm.exec(["sh", "-c", f"PATH=$PATH:/usr/sbin:/sbin; {script}"], check=check)
    return done.stdout.strip() if check else done.exit_code


def answers(machine, address):
    return set(machine.exec([sys.executable, "-IS", "-c", ASK, address]).stdout.split())


def rebooted(vm):
    starts = vm.program.starts
    vm.reboot("force")
    becomes(lambda: (vm.program.starts, vm.program.ready), (starts + 1, True))


@pytest.mark.parametrize("kind", ["array_crash", "array_hang", "partition"])
def test_no_sync_ends_while_the_array_does_not_answer(dc, kind):
    db = writer_of(dc)
    with dc.fault(kind, *dc.arrays):
        began_s = time.monotonic()
        shell(db, "touch /run/file; sync /run/file")  # that is memory
        dc.run(1)
        assert syncs(db, began_s) == []
    wait_for_sync(db)


def test_all_relatives_of_fsync_wait_for_a_slow_link(dc):
    db = writer_of(dc)
    with dc.fault("slow_link", db.host, planes="storage", latency="100ms"):
        took_s = json.loads(db.exec([sys.executable, "-IS", "-c", RELATIVES], check=True).stdout)
    assert min(took_s) >= 0.2


def test_syncs_that_would_not_reach_a_disk_end_as_they_do_outside_a_vm(dc):
    db = writer_of(dc)
    with dc.fault("array_hang", *dc.arrays):
        done = db.exec([sys.executable, "-IS", "-c", NOT_WAITING], check=True)
    assert done.stdout.split() == ["EINVAL", "EBADF", "ok", "ok"]


def test_without_interception_no_sync_fails_and_no_fault_of_storage_is_passed_over():
    skip_without_namespaces()
    vms = [vm("db", WRITER, "h1"), vm("direct", ECHO, "h2", intercept_syncs=False)]
    slow = {"planes": "storage", "latency": "10ms"}
    with Datacenter.simulate(FILE | {"vms": vms}, run_programs=True) as dc:
        writer_of(dc)
        direct = dc.vms["direct"]
        with pytest.warns(RuntimeWarning, match=r"intercept_syncs: false.*\(direct\)"):
            hang = dc.fault("array_hang", *dc.arrays)
        assert direct.exec([sys.executable, "-IS", "-c", UNDER_SIGNALS]).stdout.strip() == "0"
        hang.heal()

        dc.vms.create("plain", vcpus=1, memory="256MiB", boot="100ms").start(host="h1")
        dc.fault("slow_link", "h1", **slow).heal()

        clone = direct.clone("copy", start=True)
        direct.stop("force")
        with pytest.raises(Refused, match="storage of copy: with intercept_syncs: false"):
            dc.fault("slow_link", clone.host, **slow)


def test_a_process_that_waits_in_a_sync_is_paused_with_all_its_threads(dc):
    db = writer_of(dc)
    ticks = SupervisorClient(dc._driver.run_folder).places.data("db") / "ticks"

    def counts():
        before = ticks.stat().st_size
        dc.run(0.3)
        return ticks.stat().st_size > before

    with dc.fault("array_hang", *dc.arrays):
        becomes(counts, True)
        with dc.fault("host_hang", db.host):
            becomes(counts, False, 5)
        becomes(counts, True)
    wait_for_sync(db)


def test_a_sync_follows_its_vm_to_a_host_with_fast_storage(dc):
    db = writer_of(dc)
    with dc.fault("slow_link", db.host, planes="storage", latency="300ms"):
        db.migrate(to="h2")
        wait_for_sync(db)
    db.migrate(to="h1")


def test_a_sync_waits_for_the_standby_of_its_array():
    skip_without_namespaces()
    with Datacenter.simulate(FILE | {"storage": {"standby": True}}, run_programs=True) as dc:
        db = writer_of(dc)
        slow = {"peers": "san-1-b", "planes": "management", "latency": "100ms"}
        with dc.fault("slow_link", "san-1-a", **slow):
            began_s, ended_s = wait_for_sync(db)
        assert ended_s - began_s >= 0.2
        with dc.fault("array_node_crash", "san-1-a"):
            wait_for_sync(db)


def test_each_boot_has_an_empty_run_and_its_own_card(dc):
    one = dc.vms["one"]
    shell(one, "touch /run/pid; ip link delete eth0")
    one.migrate(to="h3")
    one.migrate(to="h2")
    rebooted(one)
    seen = shell(one, "ls -A /run; ls /sys/class/net; echo $DATA").split()
    assert ("pid" in seen, "eth0" in seen, seen[-1]) == (False, True, DATA)
    assert shell(one, "cat /sys/class/net/eth0/address") in shell(one, "ip link show eth0")
    becomes(lambda: answers(dc, "one"), {"one"})


def test_a_link_in_the_data_of_a_clone_leads_to_its_own_disk(dc):
    one = dc.vms["one"]
    shell(one, "mkdir wal; ln -s $DATA/wal link; echo source > link/f")
    clone = one.clone("copy", start=True)
    clone.program.wait_until_ready()
    shell(clone, "echo clone > link/f")
    assert [shell(each, "cat wal/f") for each in (one, clone)] == ["source", "clone"]
    clone.stop("force")
    clone.delete()


def test_a_pause_does_not_wake_a_process_that_the_user_has_stopped(dc):
    one = dc.vms["one"]
    pid = shell(one, "setsid sh -c 'kill -STOP $$' >/dev/null 2>&1 & echo $!")
    state = f"cut -d ' ' -f 3 /proc/{pid}/stat"
    becomes(lambda: shell(one, state), "T")
    dc.fault("host_hang", one.host).heal()
    one.program.wait_until_ready()
    assert shell(one, state) == "T"


def test_root_has_rights_over_its_own_network_only(dc):
    one = dc.vms["one"]
    assert shell(dc.vms["db"], f"ip addr add {FLOATING} dev eth0", check=False)
    assert shell(one, "id -u; grep CapEff /proc/self/status").split()[::2] == [
        "0",
        f"{0x3C00:016x}",
    ]
    for refused in ("umount /run", "hostname other", "ip link add x link-netnsid 0 type veth"):
        assert shell(one, refused, check=False), refused


def test_a_partition_stops_multicast_and_arp(dc):
    db, one, two = (dc.vms[name] for name in ("db", "one", "two"))
    becomes(lambda: answers(db, "239.1.1.1"), {"one", "two"})
    shell(two, f"ip addr add {FLOATING} dev eth0")
    with dc.fault("partition", two.host, planes="service"), ThreadPoolExecutor() as threads:
        group, floating = threads.map(answers, (db, db), ("239.1.1.1", FLOATING))
        assert ("two" in group, floating) == (False, set())
        assert "lladdr" not in shell(db, f"ip neigh show {FLOATING}")
        shell(one, f"ip addr add {FLOATING} dev eth0")
        becomes(lambda: answers(db, FLOATING), {"one"})
    for each in (one, two):
        shell(each, f"ip addr del {FLOATING}/32 dev eth0")


def test_a_virtual_mac_address_beyond_a_partition_takes_no_packets(dc):
    db, one, two = (dc.vms[name] for name in ("db", "one", "two"))
    db.migrate(to=two.host)
    virtual = "ip link set eth0 address 00:00:5e:00:01:01; ip addr add 10.1.0.201 dev eth0"
    connect = [
        sys.executable,
        "-c",
        "import socket; socket.create_connection(('10.1.0.201', 80), 2)",
    ]
    with dc.fault("partition", two.host, planes="service"):
        for each in (one, two):
            shell(each, virtual)
            answers(each, "db")  # the bridge sees the address at this port
            dc.exec(connect, check=True)
    for each in (one, two):
        shell(each, f"ip link set eth0 address {mac_of(each.program.address)}")
    db.migrate(to="h1")


def test_ip_mac_binding_stops_a_floating_address(dc):
    one = dc.vms["one"]
    shell(one, f"ip addr add {FLOATING} dev eth0")
    connect = f"import socket; socket.create_connection(('{FLOATING}', 80), 1)"
    for is_bound in (False, True):
        dc.net.port_groups["front"].set(ip_mac_binding=is_bound)
        becomes(lambda: dc.exec([sys.executable, "-IS", "-c", connect]).exit_code, int(is_bound))
    becomes(lambda: answers(dc, "one"), {"one"})
    dc.net.port_groups["front"].set(ip_mac_binding=False)
    shell(one, f"ip addr del {FLOATING}/32 dev eth0")


def test_a_program_that_keeps_failing_after_a_reboot_is_not_ready():
    skip_without_namespaces()
    app = vm("app", "", "h1")
    app["program"] = {"run": ["sh", "-c", "mkdir lock && exec sleep 600; sleep 0.1; exit 1"]}
    with Datacenter.simulate(FILE | {"vms": [app]}, run_programs=True) as dc:
        dc.vms["app"].reboot()
        with pytest.raises(WaitTimeout):
            dc.programs.wait_until_ready(timeout=3)


def test_a_program_that_fails_at_its_start_is_a_warning():
    skip_without_namespaces()
    broken = vm("app", "import missing", "h1", ready={"tcp": 80}, restart="never")
    with pytest.warns(
        RuntimeWarning, match="app's program is not ready.*No module named 'missing'"
    ):
        Datacenter.simulate(FILE | {"vms": [broken]}, run_programs=True).close()


def test_a_resume_does_not_wait_for_the_program_of_a_paused_vm(tmp_path):
    skip_without_namespaces()
    with Datacenter.simulate(FILE | {"vms": [vm("app", ECHO, "h1")]}, run_programs=True) as dc:
        dc.vms["app"].pause()
        dc.save_state(tmp_path / "paused")
    with Datacenter.simulate(tmp_path / "paused", run_programs=True) as dc:  # it would warn
        dc.vms["app"].resume()
        dc.programs.wait_until_ready()
        assert shell(dc.vms["app"], "hostname") == "app"


def test_a_state_from_when_data_had_its_real_path_resumes(tmp_path):
    skip_without_namespaces()
    old, folder = "/gone/run-20260101-000000-1/programs", tmp_path / "programs"
    (data := folder / "data" / "app").mkdir(parents=True)
    (data / "conf").write_text(f"dir {old}/data/app/wal")
    (data / "link").symlink_to(f"{old}/data/source/conf")
    owners = {"app": {"number": 1, "ancestor": "app", "deleted": False}}
    (folder / "owners.json").write_text(json.dumps({"folder": old, "vms": owners}))
    app = vm("app", ECHO, "h1", files={"conf": ""})
    with Datacenter.simulate(FILE | {"vms": [app]}, run_programs=True) as dc:
        simulation = dc._driver
        simulation.in_turn(lambda: WorldState.of(simulation.world)).write(
            tmp_path / "old", tmp_path
        )
    with Datacenter.simulate(tmp_path / "old", run_programs=True) as dc:
        assert shell(dc.vms["app"], "cat link") == f"dir {DATA}/wal"
