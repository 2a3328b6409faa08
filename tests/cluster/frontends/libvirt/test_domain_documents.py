"""XML of VMs, also of those that clients have defined."""

from __future__ import annotations

from dataclasses import replace
from xml.etree.ElementTree import Element, fromstring

from cluster.frontends.libvirt.documents.domain import domain
from cluster.frontends.libvirt.machines import Card, Disk, Machine, State
from cluster.frontends.libvirt.uuids import uuid_from
from tests.cluster.frontends.libvirt.definitions import TERRAFORM, VIRT_INSTALL

UUID = "433c3d74-5a04-4324-8b02-f5962c8badf9"
LIBOSINFO = "{http://libosinfo.org/xmlns/libvirt/domain/1.0}"


def machine(**values: object) -> Machine:
    made = Machine(
        "new-01",
        uuid_from(UUID),
        vcpus=4,
        memory_kib=4 << 20,
        id=7,
        state=State.RUNNING,
        balloon_kib=1 << 20,
        disks=[Disk("vda", "/fusion/ds-01/free", 10), Disk("vdb", "/fusion/ds-02/more", 10)],
        cards=[Card("vnet3", "52:54:00:6d:b3:60", "default")],
        on_crash="destroy",
    )
    return replace(made, **values)


def read(of: Machine, live: bool = True) -> Element:
    return fromstring(domain(of, live))


def attributes(root: Element, path: str) -> list[str]:
    """Return the values of an attribute, which stands after the ``@`` of ``path``."""
    place, _, name = path.partition("@")
    return [element.get(name, "") for element in root.findall(place)]


def test_all_that_a_running_vm_has() -> None:
    root = read(machine())
    assert root.attrib == {"type": "kvm", "id": "7"}
    assert [root.findtext(tag) for tag in ("name", "uuid", "vcpu", "on_crash")] == [
        "new-01",
        UUID,
        "4",
        "destroy",
    ]
    assert (root.findtext("memory"), root.findtext("currentMemory")) == ("4194304", "3145728")
    assert attributes(root, "devices/disk/source@file") == [
        "/fusion/ds-01/free",
        "/fusion/ds-02/more",
    ]
    assert attributes(root, "devices/disk/target@dev") == ["vda", "vdb"]
    assert attributes(root, "devices/interface/mac@address") == ["52:54:00:6d:b3:60"]
    assert attributes(root, "devices/interface/source@bridge") == ["default"]
    assert attributes(root, "devices/interface/target@dev") == ["vnet3"]


def test_vm_that_is_off_has_no_id_and_no_port() -> None:
    for root in (read(machine(id=-1, state=State.OFF)), read(machine(), live=False)):
        assert "id" not in root.attrib
        assert attributes(root, "devices/interface/target@dev") == []


def test_emulated_disks_have_another_bus() -> None:
    root = read(machine(disks=[Disk("sda", "/fusion/ds-01/free", 10)]))
    assert attributes(root, "devices/disk/target@bus") == ["sata"]


def test_names_are_text() -> None:
    root = read(machine(name="<a & b>"))
    assert root.findtext("name") == "<a & b>"


def test_definition_of_a_client_has_the_present_values() -> None:
    root = read(machine(definition=VIRT_INSTALL))
    assert (root.get("id"), root.findtext("memory"), root.findtext("vcpu")) == ("7", "4194304", "4")
    assert attributes(root, "memory@unit") == ["KiB"]
    assert attributes(root, "devices/interface/target@dev") == ["vnet3"]
    # The second volume was attached later; the empty drive for CDs stays.
    assert attributes(root, "devices/disk@device") == ["disk", "cdrom", "disk"]
    assert attributes(root, "devices/disk/source@file") == [
        "/fusion/ds-01/free",
        "/fusion/ds-02/more",
    ]


def test_the_rest_of_a_definition_stays() -> None:
    root = read(machine(definition=VIRT_INSTALL))
    assert attributes(root, "os/type@machine") == ["q35"]
    assert attributes(root, "cpu@mode") == ["host-passthrough"]
    assert attributes(root, "devices/interface/source@network") == ["default"]
    system = root.find(f"metadata/{LIBOSINFO}libosinfo/{LIBOSINFO}os")
    assert system is not None
    assert system.get("id") == "http://debian.org/debian/12"


def test_removed_and_replaced_devices_of_a_definition() -> None:
    present = machine(
        definition=TERRAFORM,
        disks=[Disk("vda", "/fusion/ds-01/data", 10)],
        cards=[
            Card("vnet0", "52:54:00:00:00:01", "default"),
            Card("vnet1", "52:54:00:00:00:02", "x"),
        ],
    )
    root = read(present)
    assert attributes(root, "devices/disk/source@volume") == ["data"]
    assert attributes(root, "devices/disk/target@dev") == ["vda"]
    assert attributes(root, "devices/interface/mac@address") == [
        "52:54:00:00:00:01",
        "52:54:00:00:00:02",
    ]
    assert attributes(root, "devices/interface[1]/source@network") == ["default"]
    assert attributes(root, "devices/interface[2]/source@bridge") == ["x"]


def test_definition_that_is_returned_does_not_change_any_more() -> None:
    for definition in (VIRT_INSTALL, TERRAFORM):
        once = domain(machine(definition=definition))
        assert domain(machine(definition=once)) == once
