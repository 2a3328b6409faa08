"""Labels of volumes: what clients give them, and the emulator only keeps."""

from __future__ import annotations

from collections.abc import Mapping

from cluster.frontends.rest.fields import Fields
from cluster.rpc.v1.volumes_pb2 import VolumeEntry

#: Values in the body of a request that become labels of the same name.
TEXTS = ("uuid", "type", "indepDisk", "persistentDisk", "pvscsiSupport")

#: Type of volumes that several VMs can have.
SHARE = "share"

#: Beginning of labels with custom properties.
CUSTOM = "custom."

#: Label of volumes that a client has given up; they stay, and can be registered again.
UNMANAGED = "unmanaged"

#: Labels of volumes that are the disk of an image: its address, and the number of the disk.
IMAGE, IMAGE_DISK = "image", "image.disk"


def labels_of_volume(volume: VolumeEntry) -> dict[str, str]:
    return {label.name: label.value for label in volume.labels}


def is_hidden(volume: VolumeEntry) -> bool:
    """Return whether clients see no volume in this one."""
    return any(label.name in (UNMANAGED, IMAGE) for label in volume.labels)


def wants_shared(body: Fields) -> bool:
    return (body.text("type") or "").lower() == SHARE


def given_volume_labels(body: Fields) -> dict[str, str]:
    """Return the labels in the body of a request; one that is given empty is removed."""
    given = {name: body.text(name) or "" for name in TEXTS if name in body}
    return given | custom_labels(body.fields("customProperties"))


def custom_labels(properties: Fields) -> dict[str, str]:
    return {f"{CUSTOM}{name}": properties.text(name) or "" for name in properties.names()}


def custom_properties(labels: Mapping[str, str]) -> dict[str, str]:
    return {
        name.removeprefix(CUSTOM): value
        for name, value in labels.items()
        if name.startswith(CUSTOM)
    }
