"""Processes of a simulated world as targets of Prometheus, with the labels of a launch."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from prometheus_client.registry import Collector

from cluster.roles.vrm.hosts.loss_tolerance import LossTolerance
from cluster.runtime.parties import GATEWAY, LAUNCHER, VRM
from cluster.simulated.runs.world_recorder import WorldRecorder
from cluster.simulated.world.active_standby import SimulatedPair
from cluster.simulated.world.process import SimulatedProcess
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.metrics.emulated_time import TimeMetrics
from cluster.telemetry.metrics.experiments import ExperimentMetrics
from cluster.telemetry.metrics.faults import FaultMetrics
from cluster.telemetry.metrics.outages import OutageFigures, OutageMetrics
from fusion.base.time_status import TimeStatus
from fusion.chaos.faults.spans import FaultSpan
from fusion.hosts.states import HostState

#: Returns the name of the experiment that runs now; empty if none does.
RunningName = Callable[[], str]


class SimulatedTarget(NamedTuple):
    """A process; it has no ``collectors`` while it is dead or hangs."""

    role: str
    process: str
    collectors: Sequence[Collector] | None
    node: str = ""  # of the VRM, while it is the active one
    chassis: str = ""  # of an agent


class SiteTargets:
    """Targets of one site. A fault is shown by each scrape in whose ``interval_s`` it lasted."""

    def __init__(
        self,
        world: SimulatedWorld,
        interval_s: float,
        experiment: RunningName,
        time: Callable[[], TimeStatus] | None = None,
        *,
        by_hand: bool = False,
    ) -> None:
        self._fault_suffix = " by hand" if by_hand else ""
        self.datacenter = name = world.datacenter.name
        self._world = world
        self._interval_s = interval_s
        self._made: dict[str, tuple[object, Sequence[Collector]]] = {}
        self._off: set[str] = set()
        self._active_vrm = world.vrm_pair.names[0] if world.vrm_pair is not None else VRM
        self._recorder = WorldRecorder(world.datacenter, vrm_sections=())
        self._launcher = [
            ExperimentMetrics(name, lambda: [it] if (it := experiment()) else self._fault_names()),
            FaultMetrics(name, lambda: world.faults),
            OutageMetrics(name, self._outage_figures, lambda: world.loop.now_s),
            TimeMetrics(name, time or (lambda: TimeStatus(world.loop.now_s, 1.0, 1.0))),
        ]

    def present(self) -> list[SimulatedTarget]:
        """Return the targets. Roles publish their views only once they have been returned here."""
        return [
            *self._of_the_vrm(),
            *self._of_arrays(),
            *self._of_the_gateway(),
            *self._of_agents(),
            SimulatedTarget(LAUNCHER, LAUNCHER, self._launcher),
        ]

    def publish(self, ahead_s: float = 0.0) -> None:
        """Let the VRM publish now, also what it would calculate in a coming skip of ``ahead_s``."""
        vrm, facts = self._world.living_vrm, self._world.vrm_facts
        if vrm is not None and facts is not None:
            facts.part(LossTolerance).update(ahead_s)
            vrm.update_view()

    def _outage_figures(self) -> OutageFigures:
        self._recorder.sample(self._world)
        self._recorder.catch_up()
        return self._recorder.accounts.figures()

    def _of_the_vrm(self) -> Iterator[SimulatedTarget]:
        world, pair = self._world, self._world.vrm_pair
        served = self._collectors(VRM, world.vrm, lambda vrm: vrm.collectors())
        if pair is None:
            yield SimulatedTarget(VRM, VRM, served if _answers(world.vrm_process) else None)
            return
        if pair.active is not None:
            self._active_vrm = pair.active.name
        for node, collectors in self._nodes(pair, served):
            if node == self._active_vrm:
                yield SimulatedTarget(VRM, VRM, collectors, node)
            else:
                yield SimulatedTarget("standby", node, collectors)

    def _of_arrays(self) -> Iterator[SimulatedTarget]:
        world = self._world
        for name in (spec.name for spec in world.datacenter.arrays):
            array, pair = world.arrays.get(name), world.storage.pairs.get(name)
            served = self._collectors(name, array, lambda it: it.collectors(self.datacenter))
            if pair is None:
                answers = _answers(world.array_process(name))
                yield SimulatedTarget("array", name, served if answers else None)
            else:
                yield from (SimulatedTarget("array", *each) for each in self._nodes(pair, served))

    def _of_the_gateway(self) -> Iterator[SimulatedTarget]:
        world = self._world
        if world.datacenter.clients:
            served = self._collectors(
                GATEWAY, world.gateway, lambda it: it.collectors(self.datacenter)
            )
            answers = _answers(world.gateway_process)
            yield SimulatedTarget(GATEWAY, GATEWAY, served if answers else None)

    def _of_agents(self) -> Iterator[SimulatedTarget]:
        """Yield the agents that have run and are not switched off, as in service discovery."""
        supply, facts = self._world.supply, self._world.vrm_facts
        if facts is not None:
            self._off = {it.name for it in facts.hosts() if it.state is HostState.POWERED_OFF}
        for chassis, agent in supply.agents.items():
            hosts = agent.view.hosts.names
            if self._off.issuperset(hosts):
                continue
            served = self._collectors(chassis, agent, lambda it: it.collectors(self.datacenter))
            name = hosts[0] if len(hosts) == 1 else f"{hosts[0]}..{hosts[-1]}"
            answers = _answers(supply.process(hosts[0]))
            yield SimulatedTarget("agent", name, served if answers else None, chassis=chassis)

    def _nodes(
        self, pair: SimulatedPair[Any], served: Sequence[Collector]
    ) -> Iterator[tuple[str, Sequence[Collector] | None]]:
        """Yield both nodes of ``pair``; the active one also has the metrics that are ``served``."""
        for name in pair.names:
            node, process = pair.nodes.get(name), pair.processes.get(name)
            own = self._collectors(name, node, lambda it: [it.collector(self.datacenter)])
            of_role = served if process is pair.active else ()
            yield name, [*own, *of_role] if _answers(process) else None

    def _collectors[R](
        self, name: str, role: R | None, make: Callable[[R], Sequence[Collector]]
    ) -> Sequence[Collector]:
        """Return the collectors of ``role``, which are made once for each incarnation."""
        if role is None:
            return ()
        if name not in self._made or self._made[name][0] is not role:
            self._made[name] = role, make(role)
        return self._made[name][1]

    def _recent_faults(self) -> list[FaultSpan]:
        since_s = self._world.loop.now_s - self._interval_s
        spans = self._world.faults
        return [span for span in spans if span.ended_s is None or span.ended_s > since_s]

    def _fault_names(self) -> list[str]:
        return [f"{span.fault.kind}{self._fault_suffix}" for span in self._recent_faults()]


def _answers(process: SimulatedProcess | None) -> bool:
    return process is not None and process.alive and not process.party.frozen
