"""Warnings before a host leaves a cluster that needs a quorum."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations.hosts import host_state
from cluster.api.operations.tasks import ENDED, task_status
from fusion.base.host_names import HostNames
from fusion.errors import FusionError
from fusion.hosts.states import HostState
from fusion.policy.availability.lost_votes import quorum_warning
from fusion.policy.availability.quorum import least_hosts
from fusion.spec import Quorum

#: States in which a host is known to vote, and the kinds of tasks that take its vote away.
_VOTING = (HostState.NORMAL, HostState.MAINTENANCE)
_OFF, _REBOOT, _REMOVE = "host.power-off", "host.reboot", "host.remove"


async def explain_votes(
    connection: Connection, host: str, *, removed: bool = False, reboot: bool = False
) -> str:
    """Return a warning if its cluster has no quorum, or no vote to spare, while ``host`` is off or
    after it is ``removed``. Hosts that are on their way out count as gone.

    A ``reboot`` is routine, so only the loss of the quorum is worth a warning.
    """
    try:
        clusters = {
            each.name: each for each in await connection.clusters() if each.HasField("quorum")
        }
        hosts = await connection.hosts() if clusters else []
        host = HostNames(each.spec.name for each in hosts).full_name(host)
        name = next((each.spec.cluster for each in hosts if each.spec.name == host), "")
        if name not in clusters:
            return ""
        tasks = [task for task in await connection.tasks() if task_status(task) not in ENDED]
    except FusionError:  # the order meets the same error
        return ""
    off = {host, *(task.entity for task in tasks if task.kind in (_OFF, _REBOOT))}
    gone = {task.entity for task in tasks if task.kind == _REMOVE} | ({host} if removed else set())
    members = [each for each in hosts if each.spec.cluster == name and each.spec.name not in gone]
    on = sum(host_state(each) in _VOTING and each.spec.name not in off for each in members)
    quorum = Quorum(arbiter=clusters[name].quorum.arbiter)
    if reboot and on >= least_hosts(quorum, len(members)):
        return ""
    warning = quorum_warning(name, quorum, len(members), on)
    return warning and f"without {host}, {warning}"
