"""Texts that clients give VMs, and that only they use: the VRM keeps them as labels of each VM.

A label has the name of its JSON key, after its object if it is nested: ``osOptions.osType``.
"""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import sha256

from cluster.frontends.http.errors import invalid
from cluster.frontends.rest.fields import Fields
from cluster.rpc.v1.common_pb2 import Label, VmSpec
from fusion.base.valid_names import composed
from fusion.vms.rules import LONGEST_LABEL, name_violations, vm_name_violations

#: Keys of the body of a request, and of the objects in it, whose values become labels.
RESOURCE_GROUP = "resourceGroup"
TOP = ("description", "group", "uuid", "externalUuid", "parentObjUrn", RESOURCE_GROUP)
NESTED = {
    "osOptions": ("osType", "osVersion", "guestOSName", "hostname"),
    "properties": (
        "bootOption",
        "bootFirmware",
        "vmVncKeymapSetting",
        "clockMode",
        "isHpet",
        "secureVmType",
    ),
}

#: Label with the template for whose disks alone a VM exists.
IMAGE_OF = "imageOf"

#: Label of VMs that are templates for clients.
IS_TEMPLATE = "isTemplate"

_NOT_IN_NAMES = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"


def labels_of(spec: VmSpec) -> dict[str, str]:
    return {label.name: label.value for label in spec.labels}


def label_messages(labels: Mapping[str, str]) -> list[Label]:
    return [Label(name=name, value=value) for name, value in sorted(labels.items()) if value]


def given_labels(body: Fields, config: Fields) -> dict[str, str]:
    """Return the labels in the body of a request; one that is given empty is removed.

    ``config`` has the properties of the VM. Clients write ``osOptions`` also as ``osOption``.
    """
    given = {name: body.text(name) or "" for name in TOP if name in body}
    options = body.fields("osOptions" if "osOptions" in body else "osOption")
    for place, fields in (("osOptions", options), ("properties", config.fields("properties"))):
        names = (name for name in NESTED[place] if name in fields)
        given |= {f"{place}.{name}": fields.text(name) or "" for name in names}
    if "clonedVmUUID" in body:
        given["uuid"] = body.text("clonedVmUUID") or ""
    for name, value in given.items():
        if len(value) > LONGEST_LABEL:
            raise invalid(f"{name}: longer than {LONGEST_LABEL} characters")
    return given


def emulator_name(shown: str, mark: str = "", *, in_any_script: bool = False) -> str:
    """Return a name that the emulator allows for an object that is called ``shown``.

    It is always the same one, except that with each ``mark`` it is another one. Only VMs without
    real programs can be named ``in_any_script``.
    """
    violations = vm_name_violations if in_any_script else name_violations
    if not mark and not any(violations(composed(shown))):
        return composed(shown)
    kept = "".join(one if one in _NOT_IN_NAMES else "-" for one in shown)[:50].strip("-._")
    return f"{kept or 'vm'}-{sha256((shown + mark).encode()).hexdigest()[:8]}"


def shown_name(spec: VmSpec, labels: Mapping[str, str]) -> str:
    return labels.get("name") or spec.name


def name_label(shown: str, name: str) -> dict[str, str]:
    """Return the label that keeps the name ``shown`` of a VM whose own ``name`` differs."""
    return {"name": "" if shown == name else shown}
