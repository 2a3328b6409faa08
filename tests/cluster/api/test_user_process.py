"""The library within a user's process: its signals, mocks, forks and garbage collector."""

import gc
import logging
import os
import random
import signal
import socket
import sys
import threading
import time
from contextlib import contextmanager
from pathlib import Path
from unittest import mock
from urllib.error import HTTPError

import pytest
import structlog
from freezegun import freeze_time

from cluster import Datacenter, NotFound, Vm
from cluster.runtime.children import set_own_variable, users_variables
from cluster.runtime.policies import time_limit
from tests.cluster.api.test_datacenter import python
from tests.cluster.api.test_serving import FILE, Tool
from tests.support.launches.live_launch import becomes, eventually
from tests.support.library_tour import VM


@pytest.fixture
def dc(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    with Datacenter.simulate(FILE) as dc:
        yield dc


def settings():
    loggers = [logging.getLogger(name) for name in ("", "asyncio", "uvicorn.error")]
    return (
        (time.time, time.sleep, random.random, socket.socket.__init__, threading.Thread.start),
        [signal.getsignal(number) for number in (signal.SIGINT, signal.SIGVTALRM)],
        (structlog.get_config(), [(it.level, *it.filters, *it.handlers) for it in loggers]),
        (gc.isenabled(), sys.stdout, dict(os.environ)),
    )


def test_nothing_of_the_process_is_replaced_while_a_world_runs(dc):
    before, seen = settings(), []
    for after_s in (1, 5):
        dc._driver.world.loop.call_later(after_s, lambda: seen.append(settings()))
    dc.run(2)
    dc.serve_rest()
    becomes(lambda: len(seen), 2)
    assert seen == [before] * 2


@contextmanager
def ctrl_c_after(processor_s):
    before = signal.signal(signal.SIGVTALRM, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_VIRTUAL, processor_s)
            yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, before)


def run_to(dc, until_s):
    dc._driver.run_until(until_s)
    return dc.digest


@pytest.mark.parametrize("times", [4, pytest.param(100, marks=pytest.mark.nightly)])
def test_after_ctrl_c_it_continues_like_an_undisturbed_one(dc, times):
    chance = random.Random(times)
    with Datacenter.simulate(FILE) as undisturbed:
        for each in (dc, undisturbed):
            each.hosts["cna-1"].crash()
        for attempt in range(times):
            with ctrl_c_after(chance.uniform(0.001, 0.02)):
                if attempt % 2:
                    dc.run("10h", exact=True)
                dc.wait_until(lambda: dc.vms["web-1"].state == "paused", timeout="10h")
            assert dc.digest == run_to(undisturbed, dc.now)


def test_an_interrupted_operation_goes_on(dc):
    handled = threading.Event()

    def handle(*_):
        handled.set()
        raise KeyboardInterrupt

    def press():
        os.kill(os.getpid(), signal.SIGUSR1)
        handled.wait()

    before = signal.signal(signal.SIGUSR1, handle)
    dc._driver.world.loop.call_later(0.01, press)
    with pytest.raises(KeyboardInterrupt):
        dc.vms["web-1"].reboot()
    signal.signal(signal.SIGUSR1, before)
    with Datacenter.simulate(FILE) as undisturbed:
        undisturbed.vms["web-1"].reboot()
        assert dc.now < undisturbed.now
        assert run_to(dc, 60.0) == run_to(undisturbed, 60.0)


def test_interrupted_skipping_goes_on_as_if_undisturbed(dc, monkeypatch):
    run_slice = dc._driver._run_slice

    def press(*arguments):
        run_slice(*arguments)
        if until_s - 3595 < dc.now < until_s - 3570:
            raise KeyboardInterrupt

    monkeypatch.setattr(dc._driver, "_run_slice", press)
    until_s, interruptions = dc.now + 3600, 0
    while dc.now < until_s:
        try:
            dc.run(until_s - dc.now, skip_quiet=True)
        except KeyboardInterrupt:
            interruptions += 1
    with Datacenter.simulate(FILE) as undisturbed:
        assert undisturbed.run(3600, skip_quiet=True).skipped_s > 0
        assert interruptions
        assert dc.digest == undisturbed.digest


def test_a_host_that_escapes_a_fault_is_warned_of(dc):
    with dc.fault("slow_link", "cna-1", peers="vrm", latency="1ms"):
        dc.hosts.add("first")
    slow = dc.fault("slow_link", "cna-1", peers=["cna-*", "first"], latency="1ms")
    for host in ("second", "third"):
        with pytest.warns(RuntimeWarning, match=f"{host}'s links are not affected by {slow.name}"):
            dc.hosts.add(host)


def test_the_instants_of_garbage_collections_change_nothing():
    def digest(threshold):
        gc.set_threshold(threshold)
        with Datacenter.simulate(FILE) as dc:
            dc.vms["web-1"].migrate(wait=False)
            for kind, target in (("host_crash", dc.vms["web-1"].host), ("vrm_crash", "vrm")):
                with dc.fault(kind, target):
                    dc.run(12)
            return dc.digest

    before = gc.get_threshold()
    try:
        assert digest(0) == digest(23)
    finally:
        gc.set_threshold(*before)


def test_a_policy_without_an_end_is_interrupted_without_a_signal(tmp_path, monkeypatch):
    monkeypatch.setattr(time_limit, "PATIENCE_S", 0.05)
    (tmp_path / "slow.py").write_text("def place(request, hosts):\n    while True: pass")
    with pytest.warns(RuntimeWarning, match="no decision after 0.05 s"):
        Datacenter.simulate(FILE, policy=f"{tmp_path}/slow.py:place").close()


OF_ONE_THREAD = """
import threading
from fusion.policy.placement import Decision
own = threading.local()
own.host = "cna-1"
def place(request, hosts):
    return Decision(own.host)
"""


def test_a_policy_stays_in_the_thread_that_has_loaded_it(tmp_path):
    (tmp_path / "own.py").write_text(OF_ONE_THREAD)
    with Datacenter.simulate(FILE, policy=f"{tmp_path}/own.py:place") as dc:
        assert dc.vms.create("new", start=True).host == "cna-1"


def test_ports_serve_and_time_passes_under_freezegun(dc):
    with freeze_time("2001-01-01"):
        tool, began_s = Tool(dc.serve_rest()), dc.now
        eventually("time passes", lambda: dc.now > began_s + 2)
        assert tool.ask(f"{tool.site}/vms")["total"] == 6


FROZEN_FIRST = f"""
import contextlib, sys, freezegun
from cluster import Datacenter
for time in (freezegun.freeze_time("2001-01-01"), contextlib.nullcontext()):
    with time, Datacenter.simulate({FILE} | dict(starts_at="2026-03-02 08:00")) as dc:
        dc.time.pause(), dc.serve_rest(), dc.serve_commands()
        with Datacenter.connect() as connected, Datacenter.simulate(dc.save_state("s")) as resumed:
            print(len(connected.vms), len(resumed.vms))
"""


def test_a_first_use_under_freezegun_leaves_no_frozen_class_behind(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    code, output, errors = python(FROZEN_FIRST)
    assert (code, output) == (0, "6 6\n6 6\n"), errors


def test_its_threads_call_no_mock_of_time(dc):
    dc.serve_rest()
    passed = threading.Event()
    with mock.patch("time.time") as unix, mock.patch("time.monotonic") as monotonic:
        dc._driver.in_turn(lambda: dc._driver.world.loop.call_later(10, passed.set))
        passed.wait()
    assert (unix.call_count, monotonic.call_count) == (0, 0)


@pytest.mark.parametrize(("minutes", "is_open"), [(25, True), (35, False)])
def test_a_rest_session_ends_when_time_is_advanced(minutes, is_open):
    rare = {"heartbeat": {"interval": "30s"}, "tick": "30s", "clients": []}
    with Datacenter.simulate(FILE | rare) as dc:
        tool = Tool(dc.serve_rest())
        dc.time.pause()
        dc.run(60 * minutes)
        if is_open:
            assert tool.ask(tool.site)
        else:
            with pytest.raises(HTTPError, match="401"):
                tool.ask(tool.site)


FORK = f"""
import os, sys, warnings
from cluster import Closed, Datacenter
warnings.simplefilter("ignore")
with Datacenter.simulate({FILE}) as served, Datacenter.simulate({FILE}) as plain:
    certificate = served.serve_rest().certificate
    if not (child := os.fork()):
        plain.run(1)
        try:
            served.run(1)
        except Closed:
            sys.exit(7)
    print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), os.path.exists(certificate))
    print(certificate, flush=True)
    os.kill(os.getpid(), 15)
"""


def test_a_fork_leaves_the_folder_of_its_parent_and_sigterm_does_not():
    code, output, errors = python(FORK)
    assert (code, output.splitlines()[0], errors) == (-signal.SIGTERM, "7 True", "")
    becomes(Path(output.splitlines()[1]).parents[1].exists, False)


FORK_WHILE_CONNECTED = f"""
import os, warnings
os.environ.pop("GRPC_VERBOSITY", None)
from cluster import Datacenter, Refused
warnings.simplefilter("ignore")

def in_fork(work):
    if child := os.fork():
        return os.waitpid(child, 0)
    try:
        work()
        print("works", flush=True)
    except Refused as error:
        print("spawn" if "spawn" in str(error) else error, flush=True)
    os._exit(0)

with Datacenter.simulate({FILE}) as served:
    served.serve_commands()
    connect = lambda: len(Datacenter.connect(served.name).vms)
    with Datacenter.connect(served.name) as connected:
        in_fork(connect)
        in_fork(lambda: Datacenter.launch({FILE}))
        in_fork(lambda: Datacenter.simulate({FILE}).serve_grpc())
        in_fork(lambda: Datacenter.simulate({FILE}).run(1))
        assert len(connected.vms)
    in_fork(connect)
"""


def test_a_fork_of_a_connected_process_is_refused_only_what_needs_grpc(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    code, output, errors = python(FORK_WHILE_CONNECTED)
    assert (code, errors) == (0, "")
    assert output.split() == ["spawn", "spawn", "spawn", "works", "works"]


def test_users_programs_get_none_of_our_variables():
    with mock.patch.dict(os.environ, {"OWN": "4", "EMPTY": ""}, clear=True):
        for name in ("OWN", "EMPTY", "NEW") * 2:
            set_own_variable(name, "1")
        assert (os.environ["OWN"], users_variables()) == ("1", {"OWN": "4", "EMPTY": ""})


def test_a_handle_equals_its_name_also_in_sets(dc):
    vm = dc.vms["web-1"]
    host = dc.hosts[vm.host]
    assert (vm.host == host, vm == "web-1", vm != "web-2", vm != host) == (True,) * 4
    assert ({vm: 1}["web-1"], {"web-1": 2}[vm], dc.vms[vm]) == (1, 2, vm)
    assert Vm(dc._driver, {"id": vm.id, "name": "renamed"}) in {vm}
    vm.stop()
    vm.delete()
    namesake = dc.vms.create("web-1")
    assert (len({vm, namesake}), vm in dc.vms) == (2, False)
    with pytest.raises(NotFound):
        dc.vms[vm]


def test_a_vm_that_finds_no_host_is_a_warning():
    large = {**VM, "name": "large-{}", "count": 4, "memory": "40GiB"}
    hosts = [{**FILE["hosts"][0], "memory": "64GiB"}]
    with pytest.warns(RuntimeWarning, match="large.*memory") as seen:
        Datacenter.simulate({"hosts": hosts, "vms": [large]}).close()
    assert [each.filename for each in seen] == [__file__]
