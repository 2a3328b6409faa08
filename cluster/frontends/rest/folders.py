"""Folders below a folder."""

from __future__ import annotations

from cluster.frontends.rest.annotations import annotations_below
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.client_objects import find_object


async def folder_and_below(call: Call, identity: str) -> set[str]:
    """Return the URNs of a folder and of all folders in it."""
    await find_object(call, "folders", identity)
    found = await annotations_below(call, "folders")
    wanted, before = {call.urns.of("folders", identity)}, 0
    while len(wanted) > before:
        before = len(wanted)
        wanted |= {
            call.urns.of("folders", one)
            for one, labels in found.items()
            if labels.get("parentObjUrn") in wanted
        }
    return wanted
