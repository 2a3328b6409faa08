"""Tasks that consist of several tasks of the VRM, or of none because their work is done at once.

Clients wait for the task of nearly every order. The identity of such a task names its type, its
object and its parts, so that the interface keeps no state: ``host.empty~hosts~cna-01~t-000007``.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from cluster.frontends.http.errors import not_found
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.views.tasks import TYPES
from cluster.rpc.v1 import vrm_pb2

MARK = "~"


def joint(call: Call, kind: str, entity: tuple[str, str], parts: Sequence[str] = ()) -> Json:
    """Return the answer to an order whose task of this ``kind`` ends with all ``parts``.

    A part that begins with another letter than a task failed before it began: it is a VM.
    """
    task = call.urns.both("tasks", MARK.join((kind, *entity, *parts)))
    return {"taskUrn": task["urn"], "taskUri": task["uri"]}


def is_joint(identity: str) -> bool:
    return MARK in identity


def parts_of(identity: str) -> list[str]:
    """Return the tasks of the VRM in a joint task."""
    return [part for part in identity.split(MARK)[3:] if part.startswith("t-")]


def joint_view(call: Call, identity: str, views: Mapping[str, Json]) -> Json:
    """Return a joint task as JSON; ``views`` has its parts."""
    words = identity.split(MARK)
    if len(words) < 3:
        raise not_found(f"task '{identity}' not found")
    kind, *entity = words[:3]
    parts = [views[part] for part in parts_of(identity)]
    refused = [part for part in words[3:] if not part.startswith("t-")]
    reasons = [part["reason"] for part in parts if part["status"] == "failed"]
    reasons += [f"VM {vm} was not moved: it cannot migrate" for vm in refused]
    under_way = any(part["status"] not in ("success", "failed") for part in parts)
    ended = "failed" if reasons else "success"
    reason = "; ".join(filter(None, reasons)) or None
    return {
        **call.urns.both("tasks", identity),
        "taskId": identity,
        "type": TYPES.get(kind, kind),
        "kind": kind,
        "entityUrn": call.urns.of(*entity),
        "entityName": entity[-1],
        "startTime": min((part["startTime"] for part in parts), default=None),
        "finishTime": None if under_way else _latest(parts),
        "user": "",
        "status": "running" if under_way else ended,
        "progress": _progress(parts, under_way=under_way),
        "reason": None if under_way else reason,
        "reasonDes": reason,
        "cancelable": any(part["cancelable"] for part in parts),
        "cancelled": any(part["cancelled"] for part in parts),
    }


def _latest(parts: Sequence[Json]) -> Any:
    return max((part["finishTime"] for part in parts), default=None)


def _progress(parts: Sequence[Json], *, under_way: bool) -> int:
    if not under_way:
        return 100
    return sum(100 if part["finishTime"] else part["progress"] for part in parts) // len(parts)


async def vrm_tasks(call: Call, identities: Sequence[str]) -> list[vrm_pb2.Task]:
    """Return tasks of the VRM; without ``identities``, none."""
    if not identities:
        return []
    request = vrm_pb2.ListTasksQuery(ids=identities)
    return list((await call.ask(call.vrm.ListTasks, request)).tasks)
