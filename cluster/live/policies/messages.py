"""Messages between the VRM and the processes of policies."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from fusion.policy.balancing.state import ClusterState, Plan
from fusion.policy.placement import Decision, HostsSnapshot, PlacementRequest
from fusion.settings.balancing import BalancingSettings
from fusion.spec import ClusterSpec, Datacenter


@dataclass(frozen=True, slots=True)
class Setup:
    """Clusters with the policies that they name, and the time limit to load these.

    ``datacenter`` has no hosts. The folder ``run`` may have the files of another machine.
    """

    datacenter: Datacenter
    limit_s: float
    run: Path | None = None


@dataclass(frozen=True, slots=True)
class Loaded:
    """The policies are loaded, unless there is a ``mistake``.

    ``placing`` are the clusters in which the policy of ``ClusterSpec.policy`` places VMs,
    ``planning`` those in which it plans, and ``yielding`` those in which packaged policies
    decide where it fails.
    """

    mistake: str = ""
    placing: frozenset[str] = frozenset()
    planning: frozenset[str] = frozenset()
    yielding: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class Start:
    """Question for the hosts of VMs that start."""

    cluster: ClusterSpec
    requests: Sequence[PlacementRequest]
    initial: Sequence[str]
    hosts: HostsSnapshot


@dataclass(frozen=True, slots=True)
class Place:
    """Question for the host of one VM."""

    cluster: ClusterSpec
    request: PlacementRequest
    hosts: HostsSnapshot


@dataclass(frozen=True, slots=True)
class Balance:
    """Question for a plan."""

    cluster: ClusterSpec
    state: ClusterState


@dataclass(frozen=True, slots=True)
class Check:
    """Question whether settings name policies that suit them; the answer is the mistake."""

    settings: BalancingSettings


Question = Start | Place | Balance | Check


@dataclass(frozen=True, slots=True)
class Answer:
    """Answer to a question, and what the policy failed to do; empty if nothing."""

    found: list[Decision] | Decision | Plan | str
    failure: str = ""
