"""Stored annotations."""

from __future__ import annotations

from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.v1 import annotations_pb2 as pb
from fusion.errors import InvalidInput, Refused
from fusion.vms.rules import LONGEST_LABEL, label_violations

#: Larger numbers would make the lists long that clients read often.
MOST_ANNOTATIONS = 10_000


class AnnotationStore:
    """Annotations by object, in the order in which they were added."""

    def __init__(self, store: VrmStore) -> None:
        self._store = store
        self._all = {
            name: pb.Annotation.FromString(message)
            for name, message in store.read(
                "SELECT object, message FROM annotations ORDER BY number"
            )
        }

    def starting_with(self, prefix: str) -> list[pb.Annotation]:
        return [one for name, one in self._all.items() if name.startswith(prefix)]

    def of_object(self, name: str) -> list[pb.Annotation]:
        return [self._all[name]] if name in self._all else []

    def text_of(self, name: str, label: str) -> str:
        """Return the value of a ``label`` of the object ``name``; empty without one."""
        labels = (one for found in self.of_object(name) for one in found.labels)
        return next((one.value for one in labels if one.name == label), "")

    def forget(self, name: str) -> None:
        """Delete the labels of the object ``name``."""
        self.save(pb.Annotation(object=name))

    def save(self, annotation: pb.Annotation) -> None:
        """Replace the labels of an object. Raises ``FusionError`` with nothing changed."""
        name, labels = annotation.object, [(one.name, one.value) for one in annotation.labels]
        if not 0 < len(name) <= LONGEST_LABEL:
            raise InvalidInput(f"object: must be 1 to {LONGEST_LABEL} characters long")
        for violation in label_violations(labels):
            raise InvalidInput(str(violation))
        if not labels:
            self._store.write("DELETE FROM annotations WHERE object = ?", (name,))
            self._all.pop(name, None)
            return
        if name not in self._all and len(self._all) >= MOST_ANNOTATIONS:
            raise Refused(f"there are already {MOST_ANNOTATIONS} annotations; remove some first")
        self._store.write(
            "INSERT INTO annotations (object, message) VALUES (?, ?) "
            "ON CONFLICT (object) DO UPDATE SET message = excluded.message",
            (name, annotation.SerializeToString()),
        )
        self._all[name] = annotation
