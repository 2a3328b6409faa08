"""Policies of studies: packaged ones by name, and those of placement and balancing in files."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from types import FunctionType
from typing import TYPE_CHECKING, Any

from cluster.runtime.policies.files import current_folder
from fusion.errors import InvalidInput
from fusion.studies.decisions.catalogue import POLICIES, USUAL, checked
from fusion.studies.decisions.runs import decisions_of, study
from fusion.studies.estate import Estate
from fusion.studies.result import Result
from fusion.studies.variants import Variant

if TYPE_CHECKING:
    from fusion.policy.balancing.agents import PlanningAgent
    from fusion.policy.balancing.custom import CustomPolicy
    from fusion.policy.placement import PlacementPolicy
    from fusion.spec import ClusterSpec
    from fusion.studies.state import Decisions


@dataclass(frozen=True, slots=True)
class PolicyRunner:
    """Runs studies of variants by ``rules``, the usual ones if empty.

    All hosts stay on if no policy ``switches_off`` hosts.
    """

    rules: str = ""
    switches_off: bool = True

    def __call__(
        self, variant: Variant, estate: Estate, until_s: float, *, pue: float, utilisation: bool
    ) -> Result:
        if self.rules and _is_file(variant.policy):
            from fusion.studies.decisions.cloudsim.run import run as run_by_rules
            from fusion.studies.decisions.own_limits import OwnLimits

            overload = OwnLimits(_overload_policy(variant.policy, self.rules), estate)
            return run_by_rules(estate, until_s, overload, pue=pue, utilisation=utilisation)
        if _needs_files(variant.policy, estate):
            from fusion.studies.engine import run

            decisions = _vrm_with_files(variant.policy, estate, self.switches_off)
            return run(estate, until_s, decisions, pue=pue, utilisation=utilisation)
        return study(
            estate,
            until_s,
            variant.policy,
            variant.of_policy,
            rules=self.rules,
            switches_off=self.switches_off,
            pue=pue,
            utilisation=utilisation,
        )


def decisions_for(policy: str, estate: Estate) -> Decisions:
    """Return new decisions of a policy, which is packaged or in a file. Raises ``InvalidInput``."""
    if _needs_files(policy, estate):
        return _vrm_with_files(policy, estate)
    return decisions_of(policy, {}, estate)


def parameters_of(policy: str, rules: str = "") -> Sequence[str]:
    """Return the names of the parameters of ``policy``. Raises ``InvalidInput`` if there is none of
    that name, or not by these ``rules``.
    """
    if _is_file(policy):
        if rules:
            _overload_policy(policy, rules)
        else:
            _roles(policy)
        return ()
    checked(policy, {}, rules)
    return tuple(POLICIES[policy].parameters)


def check(variant: Variant) -> None:
    """Raise ``InvalidInput`` if a value is impossible."""
    if not _is_file(variant.policy):
        checked(variant.policy, variant.of_policy)
    if variant.of_estate:
        from fusion.studies.resizing import count_of  # it needs slow libraries

        for name, value in variant.of_estate.items():
            count_of(name, value)


def stopping(policies: Mapping[str, PlacementPolicy]) -> Mapping[str, PlacementPolicy]:
    """Return ``policies``, of which those that are broken now end the study with a sentence."""
    from fusion.policy.supervised import Supervised

    for each in policies.values():
        if isinstance(each, Supervised):
            each.stops = True
    return policies


def _is_file(policy: str) -> bool:
    return ":" in policy or ".py" in policy


def _roles(written: str) -> tuple[bool, PlanningAgent | None]:
    """Return whether ``path.py:Name`` places VMs, and the agent if it plans; neither if it is a
    policy of balancing. Raises ``InvalidInput``.
    """
    from cluster.runtime.policies import loading as policy

    source = policy.read(policy.resolve(written, [current_folder()]))
    try:
        places, plans = source.make_for_cluster()
    except InvalidInput:
        if not _balancing(written):
            raise
        return False, None
    return places is not None, plans


def _overload_policy(written: str, rules: str) -> CustomPolicy:
    """Return a new policy that ``path.py:Name`` refers to, which has to decide about overload: the
    other decisions are those of the ``rules``. Raises ``InvalidInput``.
    """
    from cluster.runtime.policies import loading as policy

    made = policy.read(policy.resolve(written, [current_folder()])).make_for_planner()
    if callable(getattr(made.policy, "limits", None)) or isinstance(made.policy, FunctionType):
        return made
    raise InvalidInput(
        f"{written}: under the {rules} rules, a policy only decides which hosts are overloaded; "
        "give it a limits(hosts) method, or remove --rules"
    )


def switches(policy: str, rules: str = "") -> bool | None:
    """Return whether a policy switches hosts off; ``None`` if their clusters decide about it."""
    if _is_file(policy):
        return bool(rules) or (True if _roles(policy)[1] else None)
    if policy == USUAL:
        return None
    return policy != "static"


def _balancing(written: str) -> Mapping[str, Any]:
    """Return the settings of balancing that ``path.py:Name`` can be the policy of."""
    from cluster.runtime.policies import loading as policy
    from fusion.policy.balancing.custom import METHODS

    reference = policy.resolve(written, [current_folder()])
    made = policy.read(reference).make_for_planner()
    return {setting: reference for setting in METHODS if not made.mistake(setting)}


def _needs_files(policy: str, estate: Estate) -> bool:
    """Return whether ``policy`` is in a file, or those of the clusters may be."""
    traits = estate.cluster_traits
    unusual = not traits.plain.all() or bool(traits.planned.any())
    return _is_file(policy) or (policy == USUAL and unusual)


def _planned(
    cluster: ClusterSpec,
    agent: PlanningAgent | None,
    settings: Mapping[str, Any],
    switches_off: bool,
) -> ClusterSpec:
    """Return ``cluster`` with ``settings`` of balancing, or planned by an ``agent``, which can then
    switch hosts as it did in steps, unless these are to stay on.
    """
    from fusion.settings.balancing import Automation

    balancing, power = cluster.balancing, cluster.power
    if agent is None or agent.planner.only_switches:
        balancing = replace(balancing, automation=Automation.AUTOMATIC, **settings)
    if agent is not None and switches_off:
        power = replace(power, automation=Automation.AUTOMATIC)
    return replace(cluster, balancing=balancing, power=power)


def _vrm_with_files(policy: str, estate: Estate, switches_off: bool = True) -> Decisions:
    """Return the decisions of the VRM with the policies that the clusters name, or with the policy
    of a file for all of them. A policy of balancing is applied where balancing is off, too.
    """
    from cluster.runtime.policies.in_process import DirectPolicies
    from cluster.runtime.policies.loading import all_sources, resolve
    from fusion.spec import Datacenter
    from fusion.studies.decisions.vrm import VrmDecisions

    clusters = tuple(estate.clusters)
    if _is_file(policy):
        places, plans = _roles(policy)
        if places or plans:
            reference = resolve(policy, [current_folder()])
            clusters = tuple(replace(each, policy=reference) for each in clusters)
        if not places or plans:
            settings = {} if plans else _balancing(policy)
            if plans and plans.planner.only_switches and not switches_off:
                raise InvalidInput(
                    f"{policy}: this agent only powers hosts on and off, so it would have nothing "
                    "to do; remove --power-management off"
                )
            clusters = tuple(_planned(each, plans, settings, switches_off) for each in clusters)
        estate = replace(estate, clusters=clusters)
    datacenter = Datacenter(estate.name, clusters, hosts=())
    found = DirectPolicies.of(datacenter, all_sources(datacenter))
    return VrmDecisions(estate, stopping(found.placement), found.balancing, found.agents)
