"""Origins of the content of volumes, as operators name them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.clones.template_log import TemplateLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.snapshots.snapshot_log import VmSnapshot
from cluster.roles.vrm.vms.program_check import check_no_data
from cluster.roles.vrm.volumes.checks import VolumeChecks
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshot, VolumeSnapshotLog
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeLog
from fusion.base.names import suggestion
from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput, NotFound
from fusion.programs.data import NotWithProgram
from fusion.spec import VolumeSpec
from fusion.storage.attached_volumes import id_of, volumes_in


@dataclass(frozen=True, slots=True)
class CopySource:
    """Content that a volume has now, unless it is that in a ``snapshot``.

    The snapshot is one of the volume alone, or the image of a template. The copy needs at least
    ``size_bytes``.
    """

    title: str
    volume: VolumeId
    spec: VolumeSpec
    size_bytes: int
    snapshot: VolumeSnapshot | VmSnapshot | None = None


@dataclass(eq=False)
class CopySources:
    """Finds sources by name: ``VOLUME``, ``VOLUME/SNAPSHOT``, ``VM``, ``VM/1`` for its second
    volume, and the same for templates.

    If a name has several meanings, it begins with ``volume:``, ``vm:`` or ``template:``.
    """

    core: Core
    _: KW_ONLY
    volumes: VolumeLog
    snapshots: VolumeSnapshotLog
    templates: TemplateLog
    checks: VolumeChecks

    def find(self, text: str) -> CopySource:
        """Return the source that ``text`` names. Raises ``FusionError``."""
        finders: dict[str, Callable[[str, str], CopySource]] = {
            "volume": self._of_volume,
            "vm": self._of_vm,
            "template": self._of_template,
        }
        kind, colon, rest = text.partition(":")
        if colon and kind not in finders:
            raise InvalidInput(f"source: {kind!r} is not one of {', '.join(finders)}")
        name, _, part = (rest if colon else text).partition("/")
        kinds = [kind] if colon else self._kinds(name)
        if len(kinds) > 1:
            forms = " or ".join(f"{each}:{text}" for each in kinds)
            raise InvalidInput(f"source: {name} is ambiguous; use {forms}")
        return finders[kinds[0]](name, part)

    def _kinds(self, name: str) -> list[str]:
        """Return the kinds of objects that have this name or identity."""
        names = {
            "volume": [
                text for each in self.volumes.all() for text in (each.spec.name, str(each.id))
            ],
            "vm": [text for vm in self.core.inventory.vms.values() for text in (vm.name, vm.id)],
            "template": [template.name for template in self.templates.all()],
        }
        kinds = [kind for kind, texts in names.items() if name and name in texts]
        if not kinds:
            known = [each for texts in names.values() for each in texts if each]
            hint = suggestion(name, known, "'fusion volume list' shows all volumes")
            raise NotFound(f"volume, VM or template {name!r} not found; {hint}")
        return kinds

    def _of_volume(self, name: str, snapshot: str) -> CopySource:
        volume = self.volumes.find(name)
        if not snapshot:
            return self._now(volume)
        found = self.snapshots.ready(volume, snapshot)
        return CopySource(found.title, volume.id, volume.spec, found.size_bytes, found)

    def _of_vm(self, name: str, index: str) -> CopySource:
        vm = self.core.inventory.vm(name)
        there = {volume.index: volume for volume in self.volumes.of_vm(vm)}
        return self._now(there[_index(index, list(there), f"VM {vm.title}")])

    def _of_template(self, name: str, index: str) -> CopySource:
        image = self.templates.find(name).image
        there = volumes_in(image.vm.spec, image.number)
        at = _index(index, list(there), f"template {name}")
        check_no_data(self.core, image.vm, at, NotWithProgram.COPY)
        volume_id, spec = id_of(image.vm.number, at, there[at]), there[at]
        return CopySource(f"template {name}", volume_id, spec, spec.size_bytes, image)

    def _now(self, volume: FoundVolume) -> CopySource:
        check_no_data(self.core, volume.vm, volume.index, NotWithProgram.COPY)
        self.checks.check_settled(volume)
        size_bytes = volume.spec.size_bytes
        return CopySource(f"volume {volume.title}", volume.id, volume.spec, size_bytes)


def _index(text: str, there: list[int], owner: str) -> int:
    """Return the index of a volume; the first one if ``text`` is empty."""
    if not there:
        raise NotFound(f"{owner} has no volumes")
    if not text:
        return there[0]
    if not text.isdecimal() or int(text) not in there:
        indexes = ", ".join(map(str, there))
        raise NotFound(f"volume {text!r} not found on {owner}; it has {indexes}")
    return int(text)
