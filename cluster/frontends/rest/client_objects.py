"""Objects that only clients use, such as folders. The VRM keeps them as annotations."""

from __future__ import annotations

from hashlib import sha256

from cluster.frontends.http.errors import not_found
from cluster.frontends.rest.annotations import Labels, annotate, annotation_of
from cluster.frontends.rest.call import Call


async def add_object(call: Call, *kind: str, labels: Labels) -> tuple[str, ...]:
    """Store an object of ``kind``, such as ``"folder"``, and return the parts of its URN."""
    identity = sha256(call.request_id().encode()).hexdigest()[:8].upper()
    parts = (*kind, identity)
    await annotate(call, parts, labels)
    return parts


async def find_object(call: Call, *parts: str) -> Labels:
    """Return the labels of a stored object. Raises ``HttpError`` if it does not exist."""
    found = await annotation_of(call, *parts)
    if not found:
        raise not_found(f"object {call.urns.of(*parts)!r} not found")
    return found
