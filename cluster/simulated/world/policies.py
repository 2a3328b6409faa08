"""Policies of a simulated VRM, which outlast its incarnations."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from contextlib import AbstractContextManager, nullcontext

from cluster.runtime.clock import Clock
from cluster.runtime.policies import loading as policy
from cluster.runtime.policies.in_process import DirectPolicies
from cluster.simulated.time.guard import suspend_guard
from fusion.policy.placement import POLICIES
from fusion.policy.recorded_hosts import ChosenHost, RecordedHosts
from fusion.spec import Datacenter


class WorldPolicies:
    """Makes the policies of each start of the VRM, and changes those of the present one.

    Raises ``InvalidInput`` for a policy that cannot be made.
    """

    def __init__(self, datacenter: Datacenter, clock: Clock) -> None:
        self._datacenter = datacenter
        self._clock = clock
        self._sources = policy.all_sources(datacenter)
        self._replaced: dict[str, str] = {}  # by cluster: a packaged policy, or a reference
        self._chosen: tuple[ChosenHost, ...] = ()
        self._held_clusters: Collection[str] = ()
        #: Times that agents failed to decide, by reason.
        self.failures = Counter[str]()
        self.present = self.renew()  # reports mistakes before anything starts

    def renew(self) -> DirectPolicies:
        """Return new policies, which become the ``present`` ones."""
        with self._loading():
            self.use(DirectPolicies.of(self._datacenter, self._sources))
        self.present.failures = self.failures
        self._add_choices()
        return self.present

    def use(self, policies: DirectPolicies) -> None:
        """Make ``policies`` the present ones, with the replacements since they were made."""
        for cluster, name in self._replaced.items():
            self._replace(policies, cluster, name)
        policies.held_clusters = self._held_clusters
        self.present = policies

    def hold_vms(self, clusters: Collection[str]) -> None:
        """Keep balancing and power management from moving VMs in ``clusters``, and in no others."""
        self._held_clusters = self.present.held_clusters = clusters

    def replace(self, cluster: str, name: str) -> None:
        """Place VMs of ``cluster`` by a built-in policy, or by a custom one by its reference."""
        if policy.is_reference(name):
            self._sources[name] = policy.read(name)
        with self._loading():
            self._replace(self.present, cluster, name)
        self._replaced[cluster] = name

    def follow_choices(self, chosen: Sequence[ChosenHost]) -> None:
        """Give VMs the hosts that another VRM chose for them, where they fit."""
        self._chosen = tuple(chosen)
        self._add_choices()

    def _replace(self, policies: DirectPolicies, cluster: str, name: str) -> None:
        spec = next(each for each in self._datacenter.clusters if each.name == cluster)
        policies.replace(spec, name, self._sources.get(name))

    def _add_choices(self) -> None:
        """Let choices precede the packaged policies that decide for clusters."""
        for cluster in self._datacenter.clusters if self._chosen else ():
            if cluster.name not in self.present.placement:
                self.present.placement[cluster.name] = RecordedHosts(
                    self._chosen, POLICIES[cluster.placement], self._clock.now
                )

    def _loading(self) -> AbstractContextManager[None]:
        """Return a context in which policies are loaded; libraries of agents may read clocks."""
        has_agents = any(each.has_agents for each in self._sources.values())
        return suspend_guard() if has_agents else nullcontext()
