"""Policies of users in the live world, in processes of their own."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path

from cluster.live.policies.decider import CHOICE_S, WAIT_S, Decider, sentence
from cluster.live.policies.messages import Check, Setup
from cluster.live.policies.process import NoAnswer, PolicyProcess
from cluster.runtime.policies.interface import Report
from cluster.runtime.policies.loading import references
from fusion.errors import InvalidInput, Refused
from fusion.policy.balancing.packaged import chosen, is_custom
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.state import ClusterState, Plan
from fusion.policy.placement import Decision, HostsSnapshot, PlacementPolicy, PlacementRequest
from fusion.settings.balancing import BalancingSettings
from fusion.spec import ClusterSpec, Datacenter

#: Time to load a file with all that it imports, by the clock of the machine.
LOAD_S = 120.0


class LivePolicies:
    """Asks the processes of ``datacenter``, which write what they print to the folder ``logs``.

    Clusters with the same policies share a process.
    """

    def __init__(self, datacenter: Datacenter, logs: Path) -> None:
        self._report: Report = lambda cluster, why: None
        self._processes: dict[str, PolicyProcess] = {}  # by cluster
        for number, (_, names, setup) in enumerate(_setups(datacenter, logs.parent), 1):
            process = PolicyProcess(setup, logs / f"policies-{number}.log")
            process.load()  # early, since libraries of agents may take seconds
            self._processes |= dict.fromkeys(names, process)
        any_process = next(iter(self._processes.values()), None)
        self._deciders = {
            cluster.name: Decider(
                cluster,
                # Settings may come to name policies for balancing that only other clusters had.
                self._processes.get(cluster.name, any_process),
                partial(self._pass_on, cluster.name),
            )
            for cluster in datacenter.clusters
            if any_process is not None
        }

    def end(self) -> None:
        """End the processes."""
        for process in dict.fromkeys(self._processes.values()):
            process.end()

    def follow(self, report: Report) -> None:
        self._report = report

    def _pass_on(self, cluster: str, failure: str) -> None:
        self._report(cluster, failure)

    def placement_of(self, cluster: str) -> PlacementPolicy | None:
        decider = self._deciders.get(cluster)
        return decider if decider is not None and decider.places else None

    async def place(
        self,
        cluster: ClusterSpec,
        requests: Sequence[PlacementRequest],
        initial: Sequence[str],
        hosts: HostsSnapshot,
    ) -> list[Decision]:
        return await self._deciders[cluster.name].place_all(requests, initial, hosts)

    def plans(self, cluster: ClusterSpec) -> bool:
        decider = self._deciders.get(cluster.name)
        return decider is not None and decider.plans(cluster.balancing)

    async def plan(self, cluster: ClusterSpec, state: ClusterState) -> Plan:
        if not self.plans(cluster):
            return plan(state)
        return await self._deciders[cluster.name].plan(cluster, state)

    def check(self, settings: BalancingSettings) -> None:
        if not (is_custom(settings) and self._processes):
            chosen(settings, {})
            return
        process = next(iter(self._processes.values()))
        try:
            mistake = process.ask_now(Check(settings), CHOICE_S, WAIT_S).found
        except NoAnswer as problem:
            raise Refused(f"the process that checks policies {problem}; try again") from None
        if mistake:
            raise InvalidInput(str(mistake))


def check(datacenter: Datacenter, run: Path | None = None) -> None:
    """Load the policies of users once, in processes that end then. Raises ``InvalidInput``.

    The folder ``run`` may have their files from another machine.
    """
    for named, _, setup in _setups(datacenter, run):
        process = PolicyProcess(setup, Path(os.devnull))
        try:
            process.load().result()
        except NoAnswer as problem:
            raise InvalidInput(sentence(str(problem), named)) from None
        finally:
            process.end()


def _setups(
    datacenter: Datacenter, run: Path | None
) -> Iterator[tuple[Sequence[str], Sequence[str], Setup]]:
    """Yield the references and the clusters that share a process, and what it gets."""
    groups: dict[tuple[str, ...], list[str]] = {}
    for cluster in datacenter.clusters:
        if named := references(cluster):
            groups.setdefault(named, []).append(cluster.name)
    for named, names in groups.items():
        clusters = tuple(
            cluster if cluster.name in names else replace(cluster, policy="")
            for cluster in datacenter.clusters
        )
        yield named, names, Setup(Datacenter(datacenter.name, clusters, hosts=()), LOAD_S, run)
