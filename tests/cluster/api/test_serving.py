"""A simulation at real ports: its time, its parties' lives, its record, and what it leaves."""

import json
import logging
import os
import socket
import ssl
import subprocess
import sys
import threading
import urllib.request
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

import grpc
import pytest
from google.protobuf import message_factory
from grpc_health.v1 import health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import (
    ProtoReflectionDescriptorDatabase,
)

from cluster import Closed, Datacenter, InvalidInput, NotFound, Refused, SimulationFailed
from cluster.api.served import pacer, questions
from cluster.api.worlds import step_log
from cluster.cli.main import run
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.agent_pb2 import GetHostMemoryRequest
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.simulated.runs.changes import CallStep
from tests.support.frontends.libvirt_clients import needs_virsh, virsh
from tests.support.launches.live_launch import becomes, eventually
from tests.support.library_tour import HOST, VM

FILE = {
    "datacenter": "small",
    "hosts": [{"name": "cna-{}", "count": 3, **HOST}],
    "vms": [{"name": "web-{}", "count": 6, **VM}],
    "clients": [{"vms": "web-1", "every": "1s"}],
}


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    return tmp_path / "home"


@pytest.fixture
def dc():
    with Datacenter.simulate(FILE) as dc:
        yield dc


@pytest.fixture
def paused(dc):
    dc.time.pause()
    return dc


@pytest.fixture
def told(capsys):
    def command(words, code=0):
        found, said = run([*words.split(), "--json"]), capsys.readouterr()
        assert found == code, said.err
        return json.loads(said.out) if code == 0 else said.err

    return command


class Tool:
    """A client of the REST interface."""

    def __init__(self, api):
        self._url, self._trust = api.url, ssl.create_default_context(cafile=api.certificate)
        self._headers = {"X-Auth-User": api.user, "X-Auth-Key": api.password}
        with self._open("/service/session", {}) as answer:
            self._headers = {"X-Auth-Token": answer.headers["X-Auth-Token"]}
        self.site = self.ask("/service/sites")["sites"][0]["uri"]

    def _open(self, path, body, method=None):
        data = None if body is None else json.dumps(body).encode()
        headers = {**self._headers, "Content-Type": "application/json"}
        request = urllib.request.Request(self._url + path, data, headers, method=method)
        return urllib.request.urlopen(request, timeout=30, context=self._trust)

    def ask(self, path, body=None, method=None):
        with self._open(path, body, method) as answer:
            return json.load(answer)

    def vms(self):
        return {vm["name"]: vm for vm in self.ask(f"{self.site}/vms")["vms"]}

    def stop(self, name):
        return self.ask(f"{self.vms()[name]['uri']}/action/stop", {"mode": "safe"})["taskUri"]


def page(url, timeout_s=30.0):
    with urllib.request.urlopen(url, timeout=timeout_s) as answer:
        return answer.read().decode()


def listens(address):
    host, _, port = (urlsplit(address).netloc or address).partition(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


def code_of(call, *args, **options):
    with pytest.raises(grpc.RpcError) as failure:
        call(*args, **options)
    return failure.value.code()


def test_a_tool_sees_its_task_end_without_a_call_of_the_library(dc):
    tool = Tool(dc.serve_rest())
    task = tool.stop("web-2")
    becomes(lambda: tool.ask(task)["status"], "success")
    assert dc.vms["web-2"].state == "stopped"
    assert dc.serve_rest() == dc.serve_rest()


def test_a_pause_stops_time_but_no_answer(paused):
    before = paused.now, paused.digest
    tool = Tool(paused.serve_rest())
    assert len(tool.vms()) == 6
    becomes(lambda: paused.time.paused_s > 0.1, True)
    assert (paused.now, paused.digest) == before
    task = tool.stop("web-2")
    assert tool.ask(task)["status"] == "running"
    paused.time.resume()
    becomes(lambda: tool.ask(task)["status"], "success")


def test_advance_is_exact_in_a_pause_and_leaves_it(paused):
    paused.serve_grpc()
    before_s = paused.now
    paused.time.advance("2m")
    assert (paused.time.now_s, paused.time.paused) == (before_s + 120, True)
    assert paused.status().to_dict()["time"]["paused"]


@pytest.mark.parametrize("speed", [0, 1001, True, "fast", float("nan")])
def test_a_wrong_speed_changes_nothing(dc, speed):
    with pytest.raises(InvalidInput, match="speed"):
        dc.time.set_speed(speed)
    assert dc.time.speed == 100


def test_a_step_makes_up_for_a_quarter_of_a_second_at_most(dc):
    stalled, before_s = pacer.Pacer(dc._driver, 4.0), dc.now
    stalled._step(30.0, before_s)
    assert dc.now == before_s + 1.0
    assert stalled.status().stalled_s == 29.75
    assert stalled.status().is_behind


@needs_virsh
def test_a_replay_has_the_calls_of_all_ports(dc, tmp_path, told):
    tool, uris, metrics = Tool(dc.serve_rest()), dc.serve_libvirt().uris, dc.serve_metrics()
    tool.stop("web-2")
    host = dc.vms["web-3"].host
    assert virsh(uris[host], "suspend web-3").returncode == 0
    dc.hosts[dc.vms["web-4"].host].reboot(migrate=True, wait=False)
    dc.wait_until(lambda: dc.vms["web-2"].state == "stopped")
    for url in (metrics.url, metrics.urls["san-1"], metrics.urls[host]):
        assert "fusion_" in page(url)
    dc.time.pause()
    dc.write_run(tmp_path / "run")
    manifest = json.loads((tmp_path / "run" / "manifest.json").read_text())
    assert manifest["digest"] == dc.digest
    methods = {each["head"]["method"] for each in manifest["changes"] if each.get("head")}
    assert {"/fusion.v1.Vrm/StopVm", "/fusion.v1.Vrm/PauseVm"} <= methods
    assert "/fusion.v1.Vrm/ListVms" not in methods
    told(f"replay {tmp_path / 'run'}")


def test_questions_leave_no_trace(paused):
    addresses, before = paused.serve_grpc().addresses, (paused.now, paused.digest)
    parties = {"Gateway": "gateway", "Faults": "bmc", "PowerLog": "bmc"}
    for name in sorted(questions.AT_ONCE):
        method = questions.described(name)
        request = message_factory.GetMessageClass(method.input_type)().SerializeToString()
        party = parties.get(method.containing_service.name, "vrm")
        with grpc.insecure_channel(addresses[party]) as channel:
            call = channel.unary_stream(name)(request, timeout=30)
            with suppress(grpc.RpcError):
                list(call)
            assert call.code() not in (grpc.StatusCode.UNKNOWN, grpc.StatusCode.INTERNAL), name
        assert (paused.now, paused.digest) == before, name


def test_a_question_for_a_host_is_answered_in_a_pause(paused):
    with grpc.insecure_channel(paused.serve_grpc().address) as channel:
        before_s = paused.now
        memory = VrmStub(channel).GetHostMemory(GetHostMemoryRequest(host="cna-1"), timeout=30)
    assert memory.ByteSize()
    assert paused.now - before_s < 0.01


def test_health_reflection_and_wrong_calls(paused):
    with grpc.insecure_channel(paused.serve_grpc().address) as channel:
        health = health_pb2_grpc.HealthStub(channel)
        answer = health.Check(health_pb2.HealthCheckRequest(service="fusion.v1.Vrm"), timeout=30)
        assert answer.status == health_pb2.HealthCheckResponse.SERVING
        assert "fusion.v1.Volumes" in ProtoReflectionDescriptorDatabase(channel).get_services()
        unknown = channel.unary_unary("/fusion.v1.Vrm/Explode")
        assert code_of(unknown, b"", timeout=30) is grpc.StatusCode.UNIMPLEMENTED
        damaged = channel.unary_unary("/fusion.v1.Vrm/StopVm")
        assert code_of(damaged, b"\xff\xff", timeout=30) is grpc.StatusCode.INTERNAL
        order = vrm_pb2.VmOrder(vm="nobody")
        assert code_of(VrmStub(channel).StopVm, order, timeout=30) is grpc.StatusCode.NOT_FOUND


def test_a_stream_goes_both_ways(paused):
    queries = [vrm_pb2.ListVmsQuery(vms=[name]) for name in ("web-1", "web-2")]
    with grpc.insecure_channel(paused.serve_grpc().address) as channel:
        answers = VrmStub(channel).QueryVms(iter(queries), timeout=30)
        assert [each.vms[0].spec.name for each in answers] == ["web-1", "web-2"]


def test_a_dead_host_refuses_until_it_is_back(paused):
    places = paused.serve_grpc().addresses["cna-2"], paused.serve_metrics().urls["cna-2"]
    with paused.fault("host_crash", "cna-2"):
        becomes(lambda: [listens(each) for each in places], [False, False])
    paused.wait_until(lambda: all(map(listens, places)), every="1s")
    assert "fusion_host_cpu_used_mhz" in page(places[1])


def test_a_vrm_that_hangs_is_silent_until_it_wakes(paused):
    url, query = paused.serve_metrics().url, vrm_pb2.ListVmsQuery()
    with grpc.insecure_channel(paused.serve_grpc().address) as channel:
        vrm, health = VrmStub(channel), health_pb2_grpc.HealthStub(channel)
        with paused.fault("vrm_hang"):
            waiting = vrm.ListVms.future(query, timeout=60)
            for call, request in (
                (vrm.ListVms, query),
                (vrm.StopVm, vrm_pb2.VmOrder(vm="nobody")),
                (health.Check, health_pb2.HealthCheckRequest()),
            ):
                assert code_of(call, request, timeout=0.1) is grpc.StatusCode.DEADLINE_EXCEEDED
            with pytest.raises(TimeoutError):
                page(url, 0.1)
            paused.run("1m")
            assert not waiting.done()
        assert len(waiting.result().vms) == 6


def test_discovery_names_every_page(paused):
    metrics = paused.serve_metrics()
    found = {
        it["labels"]["process"]: it["targets"] for it in json.loads(page(metrics.discovery_url))
    }
    assert found == {name: [urlsplit(url).netloc] for name, url in metrics.urls.items()}
    assert 'fusion_time_speed{datacenter="small"} 0.0' in page(metrics.urls["launcher"])


def break_soon(dc):
    with dc._driver.turn():
        dc._driver.world.loop.call_later(1.0, lambda: 1 / 0)
    eventually("the pacer has found it", lambda: dc._driver.has_failed)


def test_a_failure_that_the_pacer_finds_is_raised_once_by_the_next_call(dc):
    dc.serve_grpc()
    break_soon(dc)
    with pytest.raises(SimulationFailed, match="ZeroDivisionError"):
        len(dc.vms)
    assert len(dc.vms) == 6


def test_or_at_the_end_of_the_block():
    with (
        pytest.raises(SimulationFailed, match="ZeroDivisionError"),
        Datacenter.simulate(FILE) as dc,
    ):
        dc.serve_grpc()
        break_soon(dc)


def test_commands_find_it_and_cannot_end_its_program(paused, told):
    paused.serve_commands()
    status = told("status")
    assert (status["world"], status["time"]["paused"]) == ("simulated", True)
    assert told("time advance 1m")["now_s"] == paused.now
    assert told("time advance 30d --skip-quiet")["skipped_s"] > 29 * 86_400
    assert told("time").keys() == paused.time.to_dict().keys()
    assert "inside a Python program" in told("down", code=2)
    with Datacenter.simulate(FILE) as twin, pytest.raises(Refused, match="already running"):
        twin.serve_commands()
    paused.vms["web-2"].stop()
    assert told("state save now")["at_s"] == paused.now
    with Datacenter.simulate(paused.states["now"]) as resumed:
        assert resumed.vms["web-2"].state == "stopped"


def test_a_port_fault_takes_effect_in_a_pause(told):

    networks = {"port_groups": [{"name": "web", "vlan": 10}]}
    vms = [{"name": "web-1", **VM, "nics": [{"port_group": "web"}]}]
    with Datacenter.simulate(FILE | {"networks": networks, "vms": vms}) as dc:
        dc.time.pause()
        dc.serve_commands()
        before_s = dc.now
        assert told("chaos inject wrong_vlan web-1 --vlan 20")["acting"]
        assert dc.time.paused
        assert dc.now - before_s < 1.2  # a heartbeat interval


def test_a_crashed_host_is_healed_in_a_pause(paused, told):
    paused.serve_commands()
    told(f"chaos inject host_crash {paused.vms['web-1'].host}")
    told("chaos heal")
    assert paused.time.paused
    assert not list(paused.faults)


def test_a_host_that_has_just_hung_and_its_vms_are_shown_in_a_pause(paused, told):
    paused.serve_commands()
    host, before_s = paused.vms["web-1"].host, paused.now
    told(f"chaos inject host_hang {host}")
    assert told(f"host show {host}")["state"] == "normal"
    assert told("vm show web-1")["memory_shared_bytes"] is None
    assert "is not responding" in told(f"host memory {host}", 2)
    assert paused.now - before_s < 0.3


def test_an_isolated_host_and_its_vms_are_shown_in_a_pause(told):
    storage = {"arrays": [{"name": "san", "datastores": [{"name": "one", "capacity": "1TiB"}]}]}
    with Datacenter.simulate(FILE | {"storage": storage}) as dc:
        dc.time.pause()
        dc.serve_commands()
        host = dc.hosts[dc.vms["web-1"].host]
        dc.fault("partition", host.name, planes=["management"])
        dc.wait_until(lambda: host.state == "isolated")
        assert told(f"host show {host.name}")["state"] == "isolated"
        assert told("vm show web-1")["memory_shared_bytes"] is None
        assert "is not responding" in told(f"host memory {host.name}", 2)


def test_a_connection_gets_the_addresses_or_the_remedy(paused):
    paused.serve_commands()
    with Datacenter.connect("small") as connected:
        with pytest.raises(Refused, match=r"call serve_rest\(\) in its program"):
            connected.serve_rest()
        paused.serve_rest()
        assert len(Tool(connected.serve_rest()).vms()) == 6
        assert connected.serve_metrics() == paused.serve_metrics()
        connected.time.set_speed(7)
        assert paused.time.speed == connected.time.speed == 7


def test_the_console_is_a_process_that_ends_with_it(dc):
    url = dc.serve_console().url
    assert listens(url)
    dc.close()
    assert not listens(url)


def test_nothing_is_left_or_written(home, tmp_path, monkeypatch, capfd, caplog):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    caplog.set_level(logging.DEBUG)
    threads = set(threading.enumerate())
    with Datacenter.simulate(FILE) as one, Datacenter.simulate(FILE, name="other") as two:
        places = []
        for dc in (one, two):
            rest, metrics = dc.serve_rest(), dc.serve_metrics()
            places += [rest.url, *dc.serve_commands().addresses.values(), *metrics.urls.values()]
            places += [
                it.replace("qemu+", "") for it in dc.serve_libvirt(tcp=True).tcp_uris.values()
            ]
            assert len(Tool(rest).vms()) == 6
        assert all(map(listens, places))
        idle = socket.create_connection(("127.0.0.1", urlsplit(metrics.url).port))
    idle.close()
    assert not any(map(listens, places))
    assert set(threading.enumerate()) <= threads
    assert [each for each in tmp_path.rglob("*") if each != home] == []
    assert capfd.readouterr() == ("", "")
    assert [each.message for each in caplog.records if "selector" not in each.message] == []
    with pytest.raises(Closed):
        one.serve_rest()


def test_a_program_may_exit_with_an_open_stream():
    program = f"""
import grpc
from cluster import Datacenter
from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
dc = Datacenter.simulate({FILE!r})
dc.serve_rest(), dc.serve_libvirt(), dc.serve_metrics()
vrm = vrm_pb2_grpc.VrmStub(grpc.insecure_channel(dc.serve_commands().address))
events = vrm.WatchEvents(vrm_pb2.WatchEventsRequest(follow=True))
next(events)
"""
    variables = {**os.environ, "GRPC_VERBOSITY": "ERROR"}  # its client would report the end
    done = subprocess.run(
        [sys.executable, "-c", program],
        capture_output=True,
        env=variables,
        timeout=100,
        check=False,
    )
    assert (done.returncode, done.stdout, done.stderr) == (0, b"", b"")


def test_old_steps_leave_the_memory(monkeypatch):
    monkeypatch.setattr(step_log, "_MOST_BYTES", 5000)
    log, steps = (
        step_log.StepLog(),
        [CallStep(float(k), k, messages=(b"x" * k,)) for k in range(99)],
    )
    for step in steps[:50]:
        log.append(step)
    assert list(log) == steps[:50]
    for step in steps[50:]:
        log.append(step)
    assert list(log) == steps
    assert len(log._recent) < 13
    log.close()


def test_a_state_outlives_its_datacenter(dc, told):
    dc.vms["web-2"].stop()
    before = dc.now, dc.digest
    state = dc.save_state("before")
    assert (dc.now, dc.digest) == before
    assert told("state list")["states"] == dc.states.to_dicts() == [state.to_dict()]
    dc.close()
    with Datacenter.simulate(state) as resumed:
        assert resumed.now > state.at_s == before[0]
        assert [vm.name for vm in resumed.vms if vm.state != "running"] == ["web-2"]
        with pytest.raises(Refused, match="was resumed from a saved state"):
            resumed.write_run(Path(state).with_name("run"))
    state.delete()
    with pytest.raises(NotFound):
        state.delete()


def test_a_state_replaces_no_other_folder(dc, tmp_path):
    (tmp_path / "notes.txt").write_text("mine")
    with pytest.raises(Refused, match="not a saved state"):
        dc.save_state(tmp_path)
    for wrong in ("", "a b", 3, None):
        with pytest.raises(InvalidInput):
            dc.save_state(wrong)
    assert dc.save_state(tmp_path / "state") == dc.save_state(tmp_path / "state")


def test_a_tool_adds_a_host_that_gets_its_ports_and_removes_it(dc, told):
    tool = Tool(dc.serve_rest())
    dc.serve_commands()
    dc.serve_libvirt(tcp=True)
    cluster = tool.ask(f"{tool.site}/clusters")["clusters"][0]["urn"]
    for wrong in ({}, {"name": "cna-1"}, {"name": "new", "ip": "127.1.0.2"}):
        with pytest.raises(urllib.error.HTTPError):
            tool.ask(f"{tool.site}/hosts", {"clusterUrn": cluster, **wrong})
    added = tool.ask(f"{tool.site}/hosts", {"name": "new", "clusterUrn": cluster, "ip": "10.0.0.9"})
    becomes(lambda: tool.ask(added["taskUri"])["status"], "success")
    assert [tool.ask(added["uri"])[key] for key in ("ip", "status")] == ["10.0.0.9", "normal"]
    becomes(lambda: listens(dc.serve_grpc().addresses["new"]), True)
    becomes(lambda: listens(told("host show new --libvirt")["tcp_uri"]), True)
    assert 'host="new"' in page(dc.serve_metrics().urls["new"])
    told("host add newer --like new --memory 80GiB")
    for name in ("new", "cna-1"):
        with pytest.raises(urllib.error.HTTPError):
            tool.ask(f"{tool.site}/hosts/{name}?isForce=true", method="DELETE")
        dc.hosts[name].enter_maintenance()
    removed = tool.ask(added["uri"], method="DELETE")
    becomes(lambda: tool.ask(removed["taskUri"])["status"], "success")
    told("host remove cna-1")
    addresses = {host["name"]: host["ip"] for host in tool.ask(f"{tool.site}/hosts")["hosts"]}
    assert addresses == {"cna-2": "127.1.0.2", "cna-3": "127.1.0.3", "newer": "127.1.0.5"}
