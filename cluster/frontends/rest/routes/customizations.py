"""Stored customizations of guests, which clients read and send with new VMs."""

from __future__ import annotations

import json

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid
from cluster.frontends.rest.annotations import Labels, annotate, annotations_below
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.client_objects import add_object, find_object
from cluster.frontends.rest.joint_tasks import joint
from cluster.frontends.rest.routing import SITE, Routes
from fusion.vms.rules import LONGEST_LABEL, MOST_LABELS

routes = Routes()

KIND = "vmcustomizations"
CUSTOMIZATION = f"{SITE}/{KIND}/{{customization}}"


def _packed(values: Json) -> Labels:
    """Return an object as labels with parts of its JSON, since each is short."""
    text = json.dumps(values)
    if len(text) > LONGEST_LABEL * MOST_LABELS:
        raise invalid("the customization is too long")
    parts = range(0, len(text), LONGEST_LABEL)
    return {
        f"{number:02}": text[start : start + LONGEST_LABEL] for number, start in enumerate(parts)
    }


def _unpacked(labels: Labels) -> Json:
    values: Json = json.loads("".join(text for _, text in sorted(labels.items())))
    return values


def _view(call: Call, identity: str, labels: Labels) -> Json:
    return _unpacked(labels) | call.urns.both(KIND, identity)


@routes.get(f"{SITE}/{KIND}")
async def list_customizations(call: Call) -> Json:
    found = await annotations_below(call, KIND)
    views = [_view(call, identity, labels) for identity, labels in found.items()]
    name = call.query.text("name")
    if name is not None:
        views = [view for view in views if name.lower() in str(view["name"]).lower()]
    return call.page("vmCustomizations", views, dict)


@routes.get(CUSTOMIZATION)
async def get_customization(call: Call) -> Json:
    identity = call.path["customization"]
    return _view(call, identity, await find_object(call, KIND, identity))


@routes.post(f"{SITE}/{KIND}", Right.MANAGE_VMS)
async def create_customization(call: Call) -> Json:
    if call.body.name() is None:
        raise invalid("name: the customization needs a name")
    parts = await add_object(call, KIND, labels=_packed(_without_passwords(call.json)))
    return joint(call, "customization.create", (KIND, parts[-1])) | call.urns.both(*parts)


@routes.put(CUSTOMIZATION, Right.MANAGE_VMS)
async def modify_customization(call: Call) -> Json:
    identity = call.path["customization"]
    stored = _unpacked(await find_object(call, KIND, identity))
    call.body.name()
    await annotate(call, (KIND, identity), _packed(stored | _without_passwords(call.json)))
    return joint(call, "customization.modify", (KIND, identity))


@routes.delete(CUSTOMIZATION, Right.MANAGE_VMS)
async def delete_customization(call: Call) -> Json:
    identity = call.path["customization"]
    await find_object(call, KIND, identity)
    await annotate(call, (KIND, identity), {})
    return joint(call, "customization.delete", (KIND, identity))


def _without_passwords(values: Json) -> Json:
    return {key: value for key, value in values.items() if "password" not in key.lower()}
