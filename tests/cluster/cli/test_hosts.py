"""Orders to hosts from the command line."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.rpc.v1 import agent_pb2, common_pb2, vrm_pb2
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run

ON, OFF = vrm_pb2.POWER_ACTION_ON, vrm_pb2.POWER_ACTION_OFF
REFUSE = vrm_pb2.VMS_OF_HOST_REFUSE
SHUT_DOWN = vrm_pb2.VMS_OF_HOST_SHUT_DOWN
MIGRATE = vrm_pb2.VMS_OF_HOST_MIGRATE
ABANDON = vrm_pb2.VMS_OF_HOST_ABANDON


@pytest.fixture
def served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ServedVrm]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "80")
    with ServedVrm() as server:
        a_run("demo", server.port, tmp_path / "run-1")
        yield server


@pytest.mark.parametrize(
    ("words", "action", "vms"),
    [
        (("on", "cna-01"), ON, REFUSE),
        (("off", "cna-01"), OFF, REFUSE),
        (("off", "cna-01", "--shut-down"), OFF, SHUT_DOWN),
        (("off", "cna-01", "--force"), OFF, ABANDON),
        (("off", "cna-01", "--migrate"), OFF, MIGRATE),
        (("reboot", "cna-01"), vrm_pb2.POWER_ACTION_REBOOT, REFUSE),
        (("reboot", "cna-01", "--force"), vrm_pb2.POWER_ACTION_REBOOT, ABANDON),
    ],
)
def test_what_is_to_become_of_host_and_vms_reaches_the_vrm(
    served: ServedVrm,
    fusion: Fusion,
    words: tuple[str, ...],
    action: int,
    vms: int,
) -> None:
    said = fusion("host", *words)
    assert said.code == 0
    state = "powered-off" if action == OFF else "normal"
    assert said.out == f"cna-01: {state} after 2s\n"
    (order,) = served.vrm.orders
    assert (order.host, order.action, order.vms) == ("cna-01", action, vms)
    assert order.request_id


def test_a_host_on_standby_is_shown_as_such(served: ServedVrm, fusion: Fusion) -> None:
    host = served.vrm.hosts[0]
    host.state, host.standby = common_pb2.HOST_STATE_POWERED_OFF, True
    assert "standby" in fusion("host", "list").out
    assert "State              standby" in fusion("host", "show", host.spec.name).out
    (row, *others) = json.loads(fusion("host", "list", "--json").out)["hosts"]
    assert (row["state"], row["standby"]) == ("powered-off", True)
    assert not any(other["standby"] for other in others)


def test_hosts_enter_and_leave_maintenance(served: ServedVrm, fusion: Fusion) -> None:
    said = fusion("host", "maintenance", "enter", "cna-01", "cna-02", "--shut-down")
    assert said.code == 0
    assert said.out.splitlines() == [
        "cna-01: maintenance after 2s",
        "cna-02: maintenance after 2s",
    ]
    assert [order.vms for order in served.vrm.orders] == [SHUT_DOWN] * 2
    said = fusion("host", "maintenance", "exit", "cna-02")
    assert (said.code, said.out) == (0, "cna-02: normal after 2s\n")
    assert not served.vrm.orders[-1].bring_back


def test_vms_leave_a_host_by_migration_and_come_back(served: ServedVrm, fusion: Fusion) -> None:
    assert fusion("host", "maintenance", "enter", "cna-01").code == 0
    assert fusion("host", "maintenance", "enter", "cna-01", "--migrate").code == 0
    assert [order.vms for order in served.vrm.orders] == [MIGRATE] * 2
    assert fusion("host", "maintenance", "exit", "cna-01", "--return").code == 0
    assert served.vrm.orders[-1].bring_back


def test_no_wait_names_the_task(served: ServedVrm, fusion: Fusion) -> None:
    served.vrm.never_ends = True
    said = fusion("host", "off", "cna-01", "--no-wait")
    assert (said.code, said.out) == (0, "cna-01: host.power-off is running as task t-000001\n")


def test_a_task_that_fails_exits_1_with_its_reason(served: ServedVrm, fusion: Fusion) -> None:
    served.vrm.fail_with = "host cna-01 is powered on, but its agent never registered"
    said = fusion("host", "on", "cna-01")
    assert said.code == 1
    assert "never registered" in said.err


def test_a_refusal_exits_2_with_the_way_out(served: ServedVrm, fusion: Fusion) -> None:
    served.vrm.refuse_with = "host cna-01 still has VMs (web-01); stop them first"
    said = fusion("host", "off", "cna-01")
    assert said.code == 2
    assert "stop them first" in said.err
    assert served.vrm.tasks == {}


def test_where_one_of_several_is_refused_the_document_names_the_host(
    served: ServedVrm, fusion: Fusion
) -> None:
    said = fusion("host", "off", "cna-01", "cna-9", "--json")
    assert said.code == 1
    assert [task["status"] for task in said.document["tasks"]] == ["succeeded"]
    assert [(each["host"], each["kind"]) for each in said.document["refused"]] == [
        ("cna-9", "not-found")
    ]


def test_two_ways_with_vms_contradict_each_other(served: ServedVrm, fusion: Fusion) -> None:
    for two in (("--shut-down", "--force"), ("--migrate", "--force"), ("--migrate", "--shut-down")):
        said = fusion("host", "off", "cna-01", *two)
        assert said.code == 2
        assert "use only one of" in said.err
    assert served.vrm.orders == []


def test_an_unknown_host_is_not_crashed(served: ServedVrm, fusion: Fusion) -> None:
    said = fusion("host", "crash", "cna-1")
    assert said.code != 0
    assert "did you mean cna-01?" in said.err


def test_the_memory_of_a_host_shows_which_vms_are_slow_and_why(
    served: ServedVrm, fusion: Fusion
) -> None:
    gib = 1 << 30
    served.vrm.host_memory = agent_pb2.HostMemory(
        host="cna-01",
        total_bytes=8 * gib,
        used_bytes=6 * gib,
        promised_bytes=16 * gib,
        counted_bytes=8 * gib,
        mechanisms=[
            agent_pb2.HostMemory.Mechanism(
                name="swapping", active=True, since_s=60.0, reclaimed_bytes=gib
            )
        ],
        vm_number=[1, 2],
        vm_name=["fast", "slow"],
        size_bytes=[4 * gib, 4 * gib],
        frames_bytes=[4 * gib, 2 * gib],
        shared_bytes=[0, gib],
        ballooned_bytes=[0, 0],
        swapped_bytes=[0, gib],
        needed_bytes=[gib, 3 * gib],
        slower_share=[0.0, 0.25],
        waiting_share=[0.0, 0.25],
        swap_reads_s=[0.0, 120.0],
    )
    *lines, note = fusion("host", "memory", "cna-01").out.splitlines()
    assert note.startswith("Hidden columns: ZERO, BALLOON ")
    assert lines[1].endswith("6 GiB of 8 GiB (75 %)")
    assert lines[3] == "Swapped out    1 GiB, since 0:01:00.0 after launch"
    slow = " ".join(lines[-2].split())
    assert slow == "slow 4 GiB 2 GiB 3 GiB 1 GiB 25.0 % swapping in 120 pages per second"
    assert lines[-1].split()[0] == "fast"
    found = json.loads(fusion("host", "memory", "cna-01", "--json").out)
    assert (found["free_bytes"], found["mechanisms"][0]["active"]) == (2 * gib, True)
    assert [vm["id"] for vm in found["vms"]] == ["i-00000002", "i-00000001"]


def test_a_memory_reservation_reaches_the_vrm(served: ServedVrm, fusion: Fusion) -> None:
    assert fusion("vm", "set", "web-01", "--memory-reservation", "1GiB").code == 0
    (order,) = served.vrm.orders
    assert order.mask.paths == ["memory_reservation_bytes"]
    assert order.spec.memory_reservation_bytes == 1 << 30
    wrong = fusion("vm", "set", "web-01", "--memory-reservation", "lots")
    assert wrong.code != 0
    assert "--memory-reservation: 'lots' is not a size" in wrong.err


def test_the_nodes_of_a_host_show_which_vms_are_far_from_their_memory(
    served: ServedVrm, fusion: Fusion
) -> None:
    gib = 1 << 30
    node = {"cpu_mhz": 20_000.0, "memory_bytes": 64 * gib}
    served.vrm.host_numa = agent_pb2.HostNuma(
        host="cna-01",
        placement=True,
        nodes=[
            agent_pb2.HostNuma.Node(**node, cpu_demand_mhz=5000.0, memory_used_bytes=16 * gib),
            agent_pb2.HostNuma.Node(**node, vms=2),
        ],
        vms=[
            agent_pb2.HostNuma.Vm(number=1, name="near", vcpu_share=[0, 1], memory_share=[0, 1]),
            agent_pb2.HostNuma.Vm(
                number=2,
                name="far",
                vcpu_share=[0, 1],
                memory_share=[1, 0],
                remote_share=1.0,
                slower_share=0.08,
            ),
        ],
    )
    lines = [" ".join(line.split()) for line in fusion("host", "numa", "cna-01").out.splitlines()]
    assert lines[1] == "0 20 GHz 5 GHz 16 GiB of 64 GiB (25 %) 0"
    assert lines[-2:] == ["far 1 0 100.0 % 8.0 % no", "near 1 1 - - no"]
    found = json.loads(fusion("host", "numa", "cna-01", "--json").out)
    assert found["vms"][0]["memory_nodes"] == [0]
    served.vrm.host_numa = agent_pb2.HostNuma(host="cna-01")
    assert "NUMA nodes 1" in " ".join(fusion("host", "numa", "cna-01").out.split())


def test_nodes_and_cpus_replace_each_other(served: ServedVrm, fusion: Fusion) -> None:
    assert fusion("vm", "set", "web-01", "--pin-cpus", "0-2,8").code == 0
    assert fusion("vm", "set", "web-01", "--numa", "auto", "--virtual-nodes", "2").code == 0
    cpus, auto = served.vrm.orders
    assert cpus.mask.paths == ["numa.nodes", "numa.cpus"]
    assert list(cpus.spec.numa.cpus) == [0, 1, 2, 8]
    assert auto.mask.paths == ["numa.nodes", "numa.cpus", "numa.virtual_nodes"]
    assert auto.spec.numa == common_pb2.VmNuma(virtual_nodes=2)


@pytest.mark.usefixtures("served")
@pytest.mark.parametrize("command", ["create", "set"])
@pytest.mark.parametrize(
    ("option", "cpus", "explanation"),
    [
        ("--cpus", "4", "physical host CPU 4; for 4 vCPUs, use '--vcpus 4'"),
        ("--cpus", "0-1", "physical host CPUs 0-1; use --vcpus to set the number of vCPUs"),
        ("--cpus", "auto", ""),
        ("--pin-cpus", "4", ""),
    ],
)
def test_cpus_is_told_apart_from_a_number_of_vcpus(
    fusion: Fusion, command: str, option: str, cpus: str, explanation: str
) -> None:
    said = fusion("vm", command, {"create": "new", "set": "web-02"}[command], option, cpus)
    assert said.code == 0
    assert said.err.strip() == (explanation and f"--cpus pins vCPUs to {explanation}")


@pytest.mark.parametrize(
    ("options", "mistake"),
    [
        (["--pin-cpus", "1", "--cpus", "1"], "--pin-cpus, --cpus: these are the same option"),
        (["--cpus", "1.5"], "--vcpus"),
        (["--numa", "left"], "--numa: 'left' is not a list of numbers; use the form 0-3,8"),
        (["--numa", "99"], "--numa: 99 is too large; must be from 0 to 63"),
        (["--numa", "0", "--cpus", "1"], "--numa, --cpus: use only one"),
        (["--virtual-nodes", "0"], "--virtual-nodes: '0' is not a number of nodes, such as 2"),
        (["--cpus", ""], "--cpus: '' is not a list of numbers"),
    ],
)
def test_wrong_nodes_are_refused(
    options: list[str], mistake: str, served: ServedVrm, fusion: Fusion
) -> None:
    said = fusion("vm", "set", "web-01", *options)
    assert said.code == 2
    assert mistake in said.err
    assert served.vrm.orders == []


def test_the_slowest_vms_of_a_host_come_first(served: ServedVrm, fusion: Fusion) -> None:
    vm = agent_pb2.HostProcessors.Vm
    served.vrm.host_processors = agent_pb2.HostProcessors(
        host="cna-01",
        dom0_demand_cores=0.5,
        dom0_cores=2,
        vms=[
            vm(number=1, name="quick", demand_mhz=100, used_mhz=100, core_speed=1, realtime=True),
            vm(
                number=2, name="slow", used_mhz=1300, core_speed=0.65, memory_share=0.2, wake_s=0.03
            ),
        ],
    )
    lines = [" ".join(line.split()) for line in fusion("host", "cpu", "cna-01").out.splitlines()]
    assert lines[1:] == [
        "slow 0 MHz 1.3 GHz 52 % 65 % 20 % 30ms normal",
        "quick 100 MHz 100 MHz 100 % 100 % 0 % - realtime",
        "Dom0 needs 0.50 of its 2 cores for networking, disk I/O and migrations.",
    ]
    found = json.loads(fusion("host", "cpu", "cna-01", "--json").out)
    assert [vm["speed"] for vm in found["vms"]] == [0.52, 1.0]
