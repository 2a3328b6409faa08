"""Plans and reports of rolling maintenance."""

from __future__ import annotations

from cluster.api.handles.records import Record, Records
from cluster.api.handles.tasks import TaskStatus

__all__ = ["HostTurn", "Roll", "RollCluster", "RollObstacle", "RollPlan", "RollRefusal"]


class RollFigures(Record):
    """Figures of one host, or of all."""

    #: Sum of the next five durations.
    duration_s: float
    #: Time spent waiting for the cluster to settle, and for the standbys of protected VMs.
    wait_s: float
    evacuation_s: float
    work_s: float
    boot_s: float
    return_s: float
    migrations: int
    #: Longest guest pause; None if not measured.
    longest_pause_s: float | None
    #: Peak throttling of any guest, as a fraction; None if not measured.
    throttle_share: float | None
    #: How long the cluster was without its failover reserve, or without a spare quorum vote.
    without_reserve_s: float
    #: How long a protected VM was without a standby.
    unprotected_s: float


class HostTurn(RollFigures):
    """One host's turn in rolling maintenance."""

    host: str
    cluster: str | None
    #: The latest phase reached: ``pending``, ``waiting``, ``evacuating``, ``working``, ``booting``,
    #: ``returning``, ``protecting`` or ``done``.
    phase: str


class RollObstacle(Record):
    """A reason why rolling maintenance is refused."""

    host: str
    #: Name of the VM that cannot leave the host, if that is the reason.
    vm: str | None
    reason: str


class RollRefusal(Record):
    """One reason why a host can't take its turn, with all the VMs affected."""

    host: str
    vms: list[str]
    #: A sentence that includes a remedy.
    reason: str
    #: Such as ``needs another 625 GiB of memory for 29 VMs``.
    summary: str
    remedies: list[str]


class RollCluster(Record):
    """A cluster in a rolling maintenance plan."""

    name: str
    #: Whether its ``hosts`` can be patched.
    passed: bool
    hosts: list[str]
    duration_s: float


class RollPlan(RollFigures):
    """A rolling maintenance forecast."""

    #: Whether the operation would be accepted.
    passed: bool
    #: In the order they are patched.
    hosts: Records[HostTurn]
    obstacles: Records[RollObstacle]
    #: The obstacles, with each cause listed once per host.
    refusals: Records[RollRefusal]
    clusters: Records[RollCluster]
    #: Assumptions and risks.
    notes: list[str]


class Roll(RollFigures):
    """A rolling maintenance run, with its results so far."""

    #: ID of its task, which the next four attributes come from.
    task: str
    status: TaskStatus
    reason: str | None
    started_s: float
    ended_s: float | None
    hosts: Records[HostTurn]
    #: Hosts that haven't been patched and rebooted yet.
    remaining: list[str]
    #: For example, VMs that didn't migrate back.
    warnings: list[str]
    #: The forecast made when it started.
    plan: RollPlan
