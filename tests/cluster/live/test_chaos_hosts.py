"""Faults of hosts that stay up, and of their power, without a datacenter."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from cluster.live.actors.host_faults import HostFaults
from cluster.live.chaos.injector import LiveInjector
from cluster.live.chaos.taken_over import end_crashes
from cluster.live.network.network import LiveNetwork
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.process_table import myself, parent
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.live.timing.clock import LiveClock
from cluster.roles.agent.agent import Agent
from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import agent_pb2, agent_pb2_grpc, power_pb2, power_pb2_grpc
from cluster.runtime.network import Plane
from cluster.system.processes import look_up
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import ClockOffset, StolenCpu
from fusion.chaos.faults.schedule import Fault
from fusion.errors import Refused
from tests.support.launches.live_launch import free_address
from tests.support.stand_ins import stands_in_for


@stands_in_for(Agent)
class Hosts:
    """Hosts with power, with a record of their faults in order."""

    def __init__(self, **powered: int) -> None:
        self.powered: Mapping[str, int] = powered
        self.befell: list[tuple[Any, ...]] = []

    def steal_cpu(self, host: str, percent: float) -> None:
        self.befell.append(("steal", host, percent))

    def set_clock(self, host: str, ahead_s: float) -> None:
        self.befell.append(("clock", host, ahead_s))


def slow(name: str, percent: float, *hosts: str) -> WrittenFault:
    fault = Fault(FaultKind.SLOW_HOST, 0.0, 9.0, hosts, StolenCpu(percent=percent))
    return WrittenFault(name, fault, None)


def wrong(name: str, offset_s: float, *hosts: str) -> WrittenFault:
    fault = Fault(FaultKind.CLOCK_OFFSET, 0.0, 9.0, hosts, ClockOffset(offset_s=offset_s))
    return WrittenFault(name, fault, None)


def test_what_is_stolen_adds_up_and_is_given_back() -> None:
    hosts = Hosts(a=1, b=1)
    faults, one, two = HostFaults(hosts), slow("f-1", 20, "a"), slow("f-2", 30, "a", "c")
    for in_force in ([one], [one, two], [one, two], [two], []):
        assert faults.apply(in_force) == in_force
    assert hosts.befell == [("steal", "a", percent) for percent in (20, 50, 30, 0)]


def test_a_new_incarnation_is_as_slow() -> None:
    hosts = Hosts(a=1)
    faults, fault = HostFaults(hosts), slow("f-1", 20, "a")
    faults.apply([fault])
    hosts.powered = {}
    assert faults.apply([fault]) == []  # there are no hosts for it
    hosts.powered = {"a": 2}
    assert faults.apply([fault]) == [fault]
    assert hosts.befell == [("steal", "a", 20)] * 2


def test_a_clock_is_set_and_set_right_also_while_the_host_is_off() -> None:
    hosts = Hosts(a=1, b=1)
    faults, fault = HostFaults(hosts), wrong("f-1", -5, "a")
    assert faults.apply([fault]) == [fault]
    hosts.powered = {"b": 1}
    faults.apply([])
    faults.apply([])
    assert hosts.befell == [("clock", "a", -5), ("clock", "a", 0)]


def test_faults_of_other_hosts_are_not_felt() -> None:
    hosts = Hosts(a=1)
    assert HostFaults(hosts).apply([slow("f-1", 20, "b"), wrong("f-2", 5, "b")]) == []
    assert hosts.befell == []


class Machine(
    power_pb2_grpc.PowerServicer, power_pb2_grpc.PowerLogServicer, agent_pb2_grpc.AgentServicer
):
    """Power control, and the agents of powered hosts: incarnations by name."""

    def __init__(self) -> None:
        self.on = {"cna-01": 1, "cna-02": 1}
        self.last = dict(self.on)
        self.orders: list[str] = []
        self.crashes: list[power_pb2.PowerList.Crash] = []

    def register(self, server: Any) -> None:
        add_services(server, self)

    @unary
    async def ListOff(self, request: Any) -> power_pb2.PowerList:
        return power_pb2.PowerList(hosts=self.last.keys() - self.on.keys(), crashes=self.crashes)

    @unary
    async def On(self, request: Any) -> power_pb2.PowerReply:
        if request.host not in self.on:
            self.last[request.host] += 1
            self.on[request.host] = self.last[request.host]
        return self._did("on", request.host)

    @unary
    async def Off(self, request: Any) -> power_pb2.PowerReply:
        self.on.pop(request.host, None)
        return self._did("off", request.host)

    @unary
    async def Reset(self, request: Any) -> power_pb2.PowerReply:
        self.last[request.host] += 1
        self.on[request.host] = self.last[request.host]
        return self._did("reset", request.host)

    def _did(self, what: str, host: str) -> power_pb2.PowerReply:
        self.orders.append(f"{what} {host}")
        return power_pb2.PowerReply(incarnation=self.last[host])

    @unary
    async def ListHosts(self, request: Any) -> agent_pb2.ListHostsReply:
        hosts = [
            agent_pb2.ListHostsReply.Host(name=name, incarnation=number)
            for name, number in self.on.items()
        ]
        return agent_pb2.ListHostsReply(hosts=hosts)


@pytest.fixture
def run(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> RunState:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    (tmp_path / "run").mkdir()
    where = free_address()
    state = RunState(
        datacenter="small",
        folder=str(tmp_path / "run"),
        launcher=myself("launcher"),
        phase="up",
        addresses=dict.fromkeys(("cna-01", "cna-02", "bmc"), where),
    )
    state.save()
    return state


def with_machine(
    run: RunState, play: Callable[[LiveInjector, Machine], Awaitable[None]]
) -> Machine:
    async def session() -> Machine:
        network = LiveNetwork(run.addresses.__getitem__)
        machine = Machine()  # type: ignore[abstract]
        server = await network.serve("bmc", machine.register, Plane.BMC)
        try:
            await play(LiveInjector(run, network), machine)
        finally:
            await server.stop()
            await network.close()
        return machine

    return asyncio.run(session())


def test_a_crashed_host_is_not_switched_off_again(run: RunState) -> None:
    async def play(injector: LiveInjector, machine: Machine) -> None:
        del machine.on["cna-01"]
        machine.crashes.append(power_pb2.PowerList.Crash(host="cna-01"))
        await injector.heal(await injector.inject(Fault(FaultKind.POWER_OFF, 0, 0, ("cna-01",))))

    assert with_machine(run, play).orders == []


def test_an_operator_ends_only_the_lasting_crashes_of_one_host(run: RunState) -> None:
    crash = Fault(FaultKind.HOST_CRASH, 0.0, 0.0, ("cna-01",))
    others = [
        WrittenFault("", replace(crash, targets=("cna-01", "cna-02")), None),
        WrittenFault("", replace(crash, kind=FaultKind.POWER_OFF), None),
        WrittenFault("", crash, myself("an experiment")),
    ]
    records = FaultRegistry(Path(run.folder))
    ended, *kept = map(records.add, [WrittenFault("", crash, None), *others])
    asyncio.run(end_crashes(Path(run.folder), LiveClock.of_wall(), "cna-01"))
    assert [each.name for each in records.faults()] == [each.name for each in kept]
    assert list(HealedFaults(Path(run.folder)).by_name()) == [ended.name]


def test_a_host_is_powered_off_in_good_order_until_it_is_healed(run: RunState) -> None:
    off = Fault(FaultKind.POWER_OFF, 0.0, 30.0, ("cna-01",))
    crash = replace(off, kind=FaultKind.HOST_CRASH)

    async def play(injector: LiveInjector, machine: Machine) -> None:
        name, other = await injector.inject(off), await injector.inject(crash)
        health = await injector.health(name)
        assert (health.acting, health.detail) == (True, "cna-01 lost power")
        await injector.heal(name)
        assert "cna-01" not in machine.on  # by the other fault
        await injector.heal(other)
        assert machine.on == {"cna-01": 2, "cna-02": 1}

    machine = with_machine(run, play)
    assert machine.orders == ["off cna-01", "on cna-01"]


def test_a_host_without_power_stays_off(run: RunState) -> None:
    crash = Fault(FaultKind.HOST_CRASH, 0.0, 30.0, ("cna-01", "cna-02"))

    async def play(injector: LiveInjector, machine: Machine) -> None:
        del machine.on["cna-02"]
        name = await injector.inject(crash)
        health = await injector.health(name)
        assert (health.acting, health.missed) == (True, ("cna-02",))
        await injector.heal(name)
        assert machine.on == {"cna-01": 2}
        only = await injector.inject(replace(crash, targets=("cna-02",)))
        health = await injector.health(only)
        assert (health.acting, health.detail) == (False, "cna-02 was already powered off")
        await injector.heal(only)
        assert machine.on == {"cna-01": 2}

    with_machine(run, play)


def test_a_reboot_is_one_order_and_leaves_nothing_to_undo(run: RunState) -> None:
    reboot = Fault(FaultKind.REBOOT, 0.0, 0.0, ("cna-01", "cna-02"))

    async def play(injector: LiveInjector, machine: Machine) -> None:
        name = await injector.inject(reboot)
        health = await injector.health(name)
        assert (health.acting, health.detail) == (True, "cna-01, cna-02 rebooted")
        await injector.heal(name)
        machine.on.pop("cna-02")
        with pytest.raises(Refused, match="cna-02 is powered off and can't be rebooted"):
            await injector.inject(reboot)
        assert injector.under_way() == []

    machine = with_machine(run, play)
    assert sorted(machine.orders) == ["reset cna-01", "reset cna-02"]


def test_what_nobody_can_feel_here_is_refused(run: RunState) -> None:
    stolen = Fault(FaultKind.SLOW_HOST, 0.0, 9.0, ("cna-01",), StolenCpu(percent=50))
    node = Fault(FaultKind.NODE_LOSS, 0.0, 9.0, ("cna-01",))

    async def play(injector: LiveInjector, machine: Machine) -> None:
        with pytest.raises(Refused, match="cna-01 has no running process"):
            await injector.inject(stolen)
        with pytest.raises(Refused, match="launch it on a multi-node cluster with 'fusion up --r"):
            await injector.inject(node)
        replace(run, ray_address="10.0.0.1:6379").save()
        with pytest.raises(Refused, match="cna-01 has no running process"):
            await injector.inject(node)
        assert injector.under_way() == []

    with_machine(run, play)


def test_a_parent_is_known_by_its_program() -> None:
    me, above = myself("test"), look_up(os.getppid())
    assert above is not None
    program = Path(above.command.partition(" ")[0]).name
    assert parent(me, program) == RecordedProcess(above.pid, above.started, program)
    assert parent(me, "raylet") is None
    assert parent(replace(me, started="another"), program) is None
