"""Names and descriptions that clients gave port groups, as annotations."""

from __future__ import annotations

from cluster.frontends.rest.annotations import Labels, annotate, annotation_of, annotations_below
from cluster.frontends.rest.call import Call

_KIND = "portgroups"


async def port_group_texts(call: Call) -> dict[str, Labels]:
    """Return the labels of port groups by their names in the emulator."""
    return await annotations_below(call, _KIND)


async def texts_of_port_group(call: Call, group: str) -> Labels:
    return await annotation_of(call, _KIND, group)


async def describe_port_group(call: Call, group: str, labels: Labels) -> None:
    """Replace the labels of a port group; without any, it is forgotten."""
    await annotate(call, (_KIND, group), {name: value for name, value in labels.items() if value})


def port_group_name(texts: dict[str, Labels], group: str) -> str:
    """Return the name of a port group for clients."""
    return texts.get(group, {}).get("name") or group
