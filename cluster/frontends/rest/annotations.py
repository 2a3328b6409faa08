"""Labels of objects that have none of their own in the VRM, such as snapshots and port groups.

Each object is known by the parts of its URN below the site.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

from cluster.frontends.http.errors import unsupported
from cluster.frontends.rest.call import Call
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.labels import label_messages
from cluster.rpc.v1 import annotations_pb2 as pb
from cluster.rpc.v1.annotations_pb2_grpc import AnnotationsStub

Labels = dict[str, str]


async def annotations_below(call: Call, *parts: str) -> dict[str, Labels]:
    """Return the labels of all objects below ``parts``, such as ``"hosts"``, by their last part."""
    prefix = ":".join((*parts, ""))
    request = pb.ListAnnotationsRequest(prefix=prefix)
    found = (await call.ask(call.stub(AnnotationsStub).ListAnnotations, request)).annotations
    return {
        one.object.removeprefix(prefix): {label.name: label.value for label in one.labels}
        for one in found
    }


async def annotation_of(call: Call, *parts: str) -> Labels:
    """Return the labels of one object; none if it has no annotation."""
    request = pb.ListAnnotationsRequest(object=":".join(parts))
    found = (await call.ask(call.stub(AnnotationsStub).ListAnnotations, request)).annotations
    return {label.name: label.value for one in found for label in one.labels}


async def annotate(call: Call, parts: tuple[str, ...], labels: Mapping[str, str]) -> None:
    """Give an object exactly these labels; without any, it is forgotten."""
    message = pb.Annotation(object=":".join(parts), labels=label_messages(labels))
    await call.ask(call.stub(AnnotationsStub).SaveAnnotation, message)


async def forget(call: Call, *parts: str) -> None:
    """Remove the labels of an object that is deleted, and of all objects below it."""
    await annotate(call, parts, {})
    for rest in await annotations_below(call, *parts):
        await annotate(call, (*parts, rest), {})


def described(view: dict[str, Any], labels: Mapping[str, str] | None) -> dict[str, Any]:
    """Return the JSON of an object with the texts of its ``labels``."""
    return view | {key: value for key, value in (labels or {}).items() if key in view}


#: Keys of hosts and clusters whose values change all the time.
_MEASURED = {
    "status",
    "cpuresource",
    "memresource",
    "cpuusage",
    "memusage",
    "memoryusedmb",
    "vmcount",
    "runningvmcount",
    "params",
}


def refuse_changes(
    body: Fields, view: Mapping[str, Any], changeable: Collection[str], noun: str
) -> None:
    """Raise ``HttpError`` where ``body`` changes other values of ``view`` than ``changeable`` ones.

    Clients send whole objects, of which they changed a part, with measured values of the past.
    """
    present = {key.lower(): value for key, value in view.items()}
    for key in body.given():
        name = key.lower()
        if name in _MEASURED or name in map(str.lower, changeable):
            continue
        if not body.equals(key, present.get(name)):
            raise unsupported(
                f"{key}: the emulator can only change a {noun}'s {', '.join(changeable)}"
            )
