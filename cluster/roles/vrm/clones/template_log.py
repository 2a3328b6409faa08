"""Records of templates, and of the linked clones that follow them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.references import ImageUser
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotLog, VmSnapshot
from cluster.rpc import convert
from fusion.base.key_index import KeyIndex
from fusion.base.names import suggestion
from fusion.errors import NotFound
from fusion.spec import VmSpec


@dataclass(slots=True, eq=False)
class Template:
    """A frozen image from which VMs are made; they get its ``spec``."""

    name: str
    image: VmSnapshot
    spec: VmSpec

    @property
    def user(self) -> ImageUser:
        """Itself as the user of its image."""
        return ImageUser("template", self.name)


class TemplateLog:
    """All templates, oldest first. Every change is in the store when its method returns."""

    def __init__(self, core: Core, snapshots: SnapshotLog) -> None:
        self._store = core.store
        self._inventory = core.inventory
        self._templates: dict[str, Template] = {}
        for name, number, spec in core.store.read(
            "SELECT name, snapshot, spec FROM templates ORDER BY rowid"
        ):
            image = snapshots.get(number)
            assert image is not None  # it is not deleted while a template refers to it
            self._templates[name] = Template(name, image, convert.vm_from_bytes(spec))
        #: Template of each linked clone by number, and whether the clone follows its updates.
        self._of_clone: dict[int, tuple[str, bool]] = {
            number: (name, bool(follows))
            for number, name, follows in core.store.read(
                "SELECT vm_number, template, follows FROM template_clones ORDER BY vm_number"
            )
        }
        self._by_template = KeyIndex[str, int]()
        for number, (name, _) in self._of_clone.items():
            self._by_template.put(number, [name])

    def __len__(self) -> int:
        return len(self._templates)

    def all(self) -> list[Template]:
        return list(self._templates.values())

    def find(self, name: str) -> Template:
        """Return a template. Raises ``NotFound``, suggesting the closest name."""
        template = self._templates.get(name)
        if template is None:
            hint = suggestion(name, self._templates, "'fusion template list' shows all templates")
            raise NotFound(f"template {name!r} not found; {hint}")
        return template

    def get(self, name: str) -> Template | None:
        return self._templates.get(name)

    def of_clone(self, vm: Vm) -> Template | None:
        """Return the template of ``vm``, if it is a linked clone of one."""
        name, _ = self._of_clone.get(vm.number, ("", False))
        return self._templates.get(name)

    def followed_by(self, vm: Vm) -> Template | None:
        """Return the template whose updates ``vm`` follows, if it is such a clone."""
        name, follows = self._of_clone.get(vm.number, ("", False))
        return self._templates.get(name) if follows else None

    def clones(self, template: Template) -> list[Vm]:
        """Return the linked clones of ``template``."""
        vms = self._inventory.vms
        return [vms[number] for number in self._by_template.get(template.name) if number in vms]

    # Changes

    def put(self, template: Template) -> None:
        """Add a template, or replace the one of its name."""
        self._templates[template.name] = template
        self._store.write(
            "INSERT INTO templates VALUES (?, ?, ?) "
            "ON CONFLICT (name) DO UPDATE SET snapshot = excluded.snapshot, spec = excluded.spec",
            (
                template.name,
                template.image.number,
                convert.vm_to_message(template.spec).SerializeToString(),
            ),
        )

    def remove(self, template: Template) -> None:
        del self._templates[template.name]
        self._store.write("DELETE FROM templates WHERE name = ?", (template.name,))

    def add_clones(self, template: str, clones: Sequence[Vm], *, follow: bool) -> None:
        """Record new linked clones of a template, and whether they ``follow`` its updates."""
        self._of_clone.update({vm.number: (template, follow) for vm in clones})
        for vm in clones:
            self._by_template.put(vm.number, [template])
        self._store.write_many(
            "INSERT INTO template_clones VALUES (?, ?, ?)",
            [(vm.number, template, follow) for vm in clones],
        )

    def forget(self, vm: Vm) -> None:
        """Delete the record of a clone that was deleted."""
        if self._of_clone.pop(vm.number, None) is not None:
            self._by_template.remove(vm.number)
            self._store.write("DELETE FROM template_clones WHERE vm_number = ?", (vm.number,))
