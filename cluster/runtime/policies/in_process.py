"""Policies of users that are called directly, in this process.

Users can replace the packaged decisions of the VRM with Python files of their own. A *reference*
names such a policy by its file. There are three kinds:

    placement policy    chooses the host of a VM that starts; one for each cluster
    balancing policy    replaces one step of the packaged planner of DRS, such as the choice of the
                        VM to migrate; the balancing settings of any cluster can name it
    planning agent      proposes the migrations and power switches of one cluster itself

An *agent* is a policy written for the learning environments, not the agent of a host. It may place
VMs, plan, or do both. If an agent fails, the packaged policy decides in its place. If another
policy fails, the VM is not placed, or the plan is empty.

A simulated VRM calls ``DirectPolicies`` itself. In a live datacenter, worker processes call it, so
that a policy that hangs cannot hold up the VRM.
"""

from __future__ import annotations

import dataclasses
from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from functools import partial

from cluster.runtime.policies.interface import Report
from cluster.runtime.policies.loading import PolicySource, made_for_planner
from fusion.policy.balancing.agents import PlanningAgent
from fusion.policy.balancing.custom import CustomPolicy
from fusion.policy.balancing.packaged import chosen, is_custom
from fusion.policy.balancing.state import ClusterState, Plan
from fusion.policy.launch import place_initially
from fusion.policy.placement import (
    POLICIES,
    Decision,
    HostsSnapshot,
    PlacementPolicy,
    PlacementRequest,
)
from fusion.policy.supervised import Supervised
from fusion.settings.balancing import BalancingSettings
from fusion.spec import ClusterSpec, Datacenter, Placement


class DirectPolicies:
    """The ``CustomPolicies`` of a datacenter. Where a cluster has none, packaged ones decide."""

    def __init__(self, balancing: Mapping[str, CustomPolicy] | None = None) -> None:
        #: Placement policy of each cluster that does not use the packaged one of its settings.
        self.placement: dict[str, PlacementPolicy] = {}
        #: Balancing policies by their references. They are fixed at the launch.
        self.balancing = balancing or {}
        #: Planning agent of each cluster that has one.
        self.agents: dict[str, PlanningAgent] = {}
        #: Number of decisions in which agents of either kind have failed, by reason.
        self.failures = Counter[str]()
        #: Clusters whose VMs are kept where they are: plans are empty, unless VMs wait for room.
        self.held_clusters: Collection[str] = ()
        #: Gets the cluster after each decision of a user's policy, and why it failed, if it did.
        self._report: Report = lambda cluster, why: None

    @staticmethod
    def of(datacenter: Datacenter, sources: Mapping[str, PolicySource]) -> DirectPolicies:
        """Return new instances of all policies that the clusters name.

        ``sources`` has the code of each, by its reference. Raises ``InvalidInput``.
        """
        policies = DirectPolicies(balancing=made_for_planner(datacenter, sources))
        for cluster in datacenter.clusters:
            if cluster.policy:
                policies.replace(cluster, cluster.policy, sources[cluster.policy])
        return policies

    def replace(self, cluster: ClusterSpec, name: str, source: PolicySource | None) -> None:
        """Replace both the placement policy and the planning agent of ``cluster``.

        ``source`` provides either or both. Without it, ``name`` is a packaged placement policy.
        Raises ``InvalidInput``, and then changes nothing.
        """
        placement: PlacementPolicy | None = None
        agent: PlanningAgent | None = None
        if source is None:
            placement = POLICIES[Placement(name)]
        else:
            with_fallback = dataclasses.replace(source, built_in=cluster.placement)
            placement, agent = with_fallback.make_for_cluster()
        self.placement.pop(cluster.name, None)
        self.agents.pop(cluster.name, None)
        if placement is not None:
            self.placement[cluster.name] = placement
        if agent is not None:
            self.agents[cluster.name] = agent
        self.follow(self._report)  # connects the new placement policy

    def follow(self, report: Report) -> None:
        """Call ``report`` after each decision of a user's policy from now on."""
        self._report = report
        for cluster, policy in self.placement.items():
            # This wrapper is around each placement policy of a user, and catches its errors.
            if isinstance(policy, Supervised):
                receiver = self._report_agent_decision if _is_agent(policy) else report
                policy.report = partial(receiver, cluster)

    def _report_agent_decision(self, cluster: str, why_failed: str) -> None:
        if why_failed:
            self.failures[why_failed] += 1
        self._report(cluster, why_failed)

    @property
    def clusters_with_fallback(self) -> frozenset[str]:
        """Clusters that have an agent, so that a packaged policy decides after a failure."""
        placed_by_agent = {name for name, policy in self.placement.items() if _is_agent(policy)}
        return frozenset(placed_by_agent | self.agents.keys())

    def placement_of(self, cluster: str) -> PlacementPolicy | None:
        return self.placement.get(cluster)

    async def place(
        self,
        cluster: ClusterSpec,
        requests: Sequence[PlacementRequest],
        initial: Sequence[str],
        hosts: HostsSnapshot,
    ) -> list[Decision]:
        return self.place_now(cluster, requests, initial, hosts)

    def place_now(
        self,
        cluster: ClusterSpec,
        requests: Sequence[PlacementRequest],
        initial: Sequence[str],
        hosts: HostsSnapshot,
    ) -> list[Decision]:
        """Choose a host for each VM that starts; this is ``place`` without an event loop.

        ``initial`` has the host that each request prefers, or an empty name.
        """
        policy = self.placement.get(cluster.name) or POLICIES[cluster.placement]
        return place_initially(requests, initial, hosts, policy)

    def plans(self, cluster: ClusterSpec) -> bool:
        """Return whether an agent or a balancing policy of a user takes part in its plans."""
        return cluster.name in self.agents or is_custom(cluster.balancing)

    async def plan(self, cluster: ClusterSpec, state: ClusterState) -> Plan:
        return self.plan_now(cluster, state)

    def plan_now(self, cluster: ClusterSpec, state: ClusterState) -> Plan:
        """Plan migrations and power switches; this is ``plan`` without an event loop."""
        from fusion.policy.balancing import planner  # only clusters with DRS or DPM need it

        if cluster.name in self.held_clusters and not state.waiting:
            return Plan()
        plan = planner.plan(state, self.balancing, self.agents.get(cluster.name))
        has_balancing_failed = plan.failed
        why_agent_failed = plan.failure  # empty if it did not
        if cluster.name in self.agents and not has_balancing_failed:
            self._report_agent_decision(cluster.name, why_agent_failed)
        elif self.plans(cluster):
            self._report(cluster.name, plan.why if has_balancing_failed else "")
        return plan

    def check(self, settings: BalancingSettings) -> None:
        """Raise ``InvalidInput`` if ``settings`` name a policy that is unknown or does not fit."""
        chosen(settings, self.balancing)


def _is_agent(policy: PlacementPolicy) -> bool:
    """Return whether a placement policy is an agent: only these have a packaged fallback."""
    return isinstance(policy, Supervised) and policy.built_in is not None
