"""Decisions for one cluster by the policies of users, or without them where they fail."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

from cluster.live.policies.messages import Answer, Balance, Loaded, Place, Start
from cluster.live.policies.process import NoAnswer, PolicyProcess
from cluster.live.timing.stopwatch import ProcessStopwatch
from cluster.runtime.policies.loading import references
from fusion.policy.balancing.packaged import is_custom
from fusion.policy.balancing.planner import plan
from fusion.policy.balancing.state import ClusterState, Plan
from fusion.policy.launch import place_initially
from fusion.policy.placement import POLICIES, Decision, HostsSnapshot, PlacementRequest
from fusion.settings.balancing import BalancingSettings
from fusion.spec import ClusterSpec

#: Time limits by a ``ProcessStopwatch``: for VMs that start, up to 200 together, and for a plan;
#: and for one VM.
DECISION_S = 10.0
CHOICE_S = 2.0

#: Time for which the VRM itself waits, where it cannot go on without a host: for one VM, and for
#: all until it receives messages again. An agent has less, since a packaged policy can replace it.
WAIT_S, TURN_S = 0.25, 0.5
WAIT_FOR_AGENT_S = 0.1


class _Turn:
    """Time for which the VRM has waited for a policy since it last received messages.

    So many choices in one turn of its event loop delay heartbeats only up to a limit.
    """

    def __init__(self) -> None:
        self._waited_s = 0.0

    @contextmanager
    def waiting(self, most_s: float, in_all_s: float, watch: ProcessStopwatch) -> Iterator[float]:
        """Yield the time for a choice, ``most_s`` at most, and count how long it takes.

        Raises ``NoAnswer`` if nothing is left of the time ``in_all_s``.
        """
        if self._waited_s == 0.0:
            asyncio.get_running_loop().call_soon(self._renew)
        if self._waited_s >= in_all_s:
            raise NoAnswer("couldn't handle that many VMs at once", blameless=True)
        try:
            yield min(most_s, in_all_s - self._waited_s)
        finally:
            self._waited_s += watch.read_s()

    def _renew(self) -> None:
        self._waited_s = 0.0


@dataclass(eq=False)
class Decider:
    """Asks ``process`` for ``cluster``, as it was at the launch.

    ``report`` gets the failure of each decision, empty if there was none.
    """

    cluster: ClusterSpec
    process: PolicyProcess
    report: Callable[[str], None]
    _turn: _Turn = field(default_factory=_Turn, init=False)

    @property
    def places(self) -> bool:
        """Whether a policy of users places the VMs of the cluster, as far as that is known."""
        loaded = self.process.loaded
        return self.cluster.policy != "" and (loaded is None or self.cluster.name in loaded.placing)

    def plans(self, settings: BalancingSettings) -> bool:
        """Return whether policies of users take part in plans with ``settings``."""
        loaded = self.process.loaded or Loaded()
        return is_custom(settings) or self.cluster.name in loaded.planning

    def place(self, request: PlacementRequest, hosts: HostsSnapshot) -> Decision:
        """Return a host for one VM, while the VRM waits."""
        question = Place(self.cluster, request, hosts)
        try:
            limits = (WAIT_FOR_AGENT_S,) * 2 if self._falls_back else (WAIT_S, TURN_S)
            with self._turn.waiting(*limits, self.process.stopwatch()) as wait_s:
                answer = self.process.ask_now(question, CHOICE_S, wait_s)
        except NoAnswer as problem:
            why = self._explained(problem, [self.cluster.policy])
            if self._falls_back:
                return POLICIES[self.cluster.placement].place(request, hosts)
            return Decision(None, why)
        return self._found(answer, Decision, [self.cluster.policy])

    async def place_all(
        self, requests: Sequence[PlacementRequest], initial: Sequence[str], hosts: HostsSnapshot
    ) -> list[Decision]:
        """Return hosts for VMs that start."""
        question = Start(self.cluster, requests, initial, hosts)
        try:
            answer = await asyncio.wrap_future(self.process.ask(question, DECISION_S))
        except NoAnswer as problem:
            why = self._explained(problem, [self.cluster.policy])
            if self._falls_back:
                packaged = POLICIES[self.cluster.placement]
                return place_initially(requests, initial, hosts, packaged)
            return [Decision(None, why)] * len(requests)
        return self._found(answer, list, [self.cluster.policy])

    async def plan(self, cluster: ClusterSpec, state: ClusterState) -> Plan:
        """Return a plan for ``cluster`` with its present settings."""
        of_balancing = references(replace(cluster, policy=""))
        named = of_balancing or [self.cluster.policy]
        question = Balance(cluster, state)
        try:
            answer = await asyncio.wrap_future(self.process.ask(question, DECISION_S))
        except NoAnswer as problem:
            why = self._explained(problem, named)
            if of_balancing:
                return Plan(why=why, failed=True)
            made = plan(state)
            return replace(made, why=f"{why}; planned without it: {made.why}", failure=why)
        return self._found(answer, Plan, named)

    @property
    def _falls_back(self) -> bool:
        """Whether a packaged policy places VMs where that of users does not answer."""
        loaded = self.process.loaded
        return loaded is None or self.cluster.name in loaded.yielding

    def _found[T](self, answer: Answer, kind: type[T], named: Sequence[str]) -> T:
        self.report(answer.failure and sentence(answer.failure, named))
        assert isinstance(answer.found, kind)
        return answer.found

    def _explained(self, problem: NoAnswer, named: Sequence[str]) -> str:
        """Return ``problem`` as a sentence about the policies that are ``named``, and report it."""
        why = sentence(str(problem), named)
        if not problem.blameless:
            self.report(why)
        return why


def sentence(problem: str, named: Sequence[str]) -> str:
    """Return ``problem`` as a sentence about the policies that are ``named``."""
    names = " and ".join(Path(each).name for each in named)
    return problem if problem.startswith("policy ") else f"policy {names} {problem}"
