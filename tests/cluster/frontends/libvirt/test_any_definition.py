"""Random definitions of clients, from their first reading to the XML that is returned."""

from __future__ import annotations

import copy
from xml.etree.ElementTree import Element, SubElement, fromstring, tostring

from hypothesis import given
from hypothesis import strategies as st
from hypothesis.strategies import SearchStrategy

from cluster.frontends.libvirt.documents.definitions import wanted
from cluster.frontends.libvirt.documents.domain import domain
from cluster.frontends.libvirt.machines import Card, Disk, Machine, Wanted
from cluster.frontends.libvirt.protocol.errors import LibvirtError
from tests.cluster.frontends.libvirt.definitions import POOL, TERRAFORM, VIRT_INSTALL
from tests.support.examples import examples

POOLS = [POOL]
WORDS = st.sampled_from(
    [
        "domain",
        "name",
        "uuid",
        "memory",
        "currentMemory",
        "vcpu",
        "os",
        "type",
        "boot",
        "devices",
        "disk",
        "source",
        "target",
        "interface",
        "mac",
        "model",
        "on_crash",
        "cpu",
        "metadata",
        "file",
        "dev",
        "bus",
        "pool",
        "volume",
        "address",
        "network",
        "bridge",
        "unit",
        "current",
        "arch",
        "device",
        "kvm",
        "hvm",
        "1",
        "2",
        "512",
        "KiB",
        "GiB",
        "vda",
        "sda",
        "virtio",
        "sata",
        "cdrom",
        "ds-01",
        "default",
        "x86_64",
        "restart",
        "destroy",
        "52:54:00:00:00:01",
        "/fusion/ds-01/a",
    ]
)


def damage(root: Element, edits: list[tuple[int, str, str]]) -> None:
    """Change elements of a document, each given by its number."""
    for number, edit, word in edits:
        every = list(root.iter())
        one = every[number % len(every)]
        match edit:
            case "text":
                one.text = word
            case "attribute":
                one.attrib = dict.fromkeys(one.attrib, word)
            case "tag":
                one.tag = word if word.isalpha() else "x"
            case "empty":
                one.clear()
            case "more":
                one.extend(copy.deepcopy(list(one)))


def attributes(name: str, **values: SearchStrategy[str | None]) -> SearchStrategy[Element]:
    """Return elements with these attributes, which may be missing."""

    def made(found: dict[str, str | None]) -> Element:
        return Element(name, {key: value for key, value in found.items() if value is not None})

    return st.fixed_dictionaries(values).map(made)


def maybe(*values: str) -> SearchStrategy[str | None]:
    return st.none() | st.sampled_from(values)


@st.composite
def definition(draw: st.DrawFn) -> Element:
    """Return a definition that can be read, with its elements in any order."""
    parts = []
    for tag, texts in (
        ("name", ["a", " a\n", "web 01", "ä&<b>"]),
        ("memory", ["1024", " 2048 "]),
        ("vcpu", ["1", "8"]),
        ("on_crash", ["restart", "destroy", "preserve"]),
    ):
        if tag in ("name", "memory") or draw(st.booleans()):
            parts.append(Element(tag))
            parts[-1].text = draw(st.sampled_from(texts))
    devices = Element("devices")
    for _ in range(draw(st.integers(0, 3))):
        disk = SubElement(devices, "disk", {"device": draw(st.sampled_from(["disk", "cdrom"]))})
        path = draw(st.sampled_from(["/fusion/ds-01/vol-a", "/fusion/ds-01/vol-b"]))
        named = draw(st.booleans())
        source = {"pool": "ds-01", "volume": path[-1]} if named else {"file": path}
        disk.append(Element("source", source))
        disk.append(draw(attributes("target", dev=maybe("vda", "vdb", "sda"), bus=maybe("virtio"))))
    for _ in range(draw(st.integers(0, 3))):
        card = SubElement(devices, "interface", {"type": "network"})
        card.append(draw(attributes("source", network=maybe("default", "other"))))
        card.append(
            draw(attributes("mac", address=maybe("52:54:00:00:00:01", "52:54:00:00:00:0A")))
        )
    parts.append(devices)
    root = Element("domain", {"type": "kvm"})
    root.extend(draw(st.permutations(parts)))
    return root


def machine(one: Wanted) -> Machine:
    """Return the VM that a host makes of a definition."""
    return Machine(
        one.name,
        one.uuid or bytes(range(16)),
        one.vcpus,
        one.memory_kib,
        disks=[
            Disk(f"vd{chr(97 + number)}", path, 1, volume=path.rpartition("vol-")[2])
            for number, path in enumerate(one.disks)
        ],
        cards=[
            Card(
                f"vnet{number}", card.mac or f"52:54:00:00:01:0{number}", card.network or "default"
            )
            for number, card in enumerate(one.cards)
        ],
        on_crash=one.on_crash,
        definition=one.definition,
    )


EDITS = st.tuples(
    st.integers(0, 99), st.sampled_from(["text", "attribute", "tag", "empty", "more"]), WORDS
)


@given(st.sampled_from([VIRT_INSTALL, TERRAFORM]), st.lists(EDITS, min_size=1, max_size=4))
@examples(200)
def test_damaged_definition_is_read_or_refused(xml: str, edits: list[tuple[int, str, str]]) -> None:
    root = fromstring(xml)
    damage(root, edits)
    try:
        one = wanted(tostring(root, encoding="unicode"), POOLS)
    except LibvirtError:
        return
    made = machine(one)
    domain(made)
    made.disks, made.cards = [], []
    assert wanted(domain(made), POOLS).disks == []


@given(definition())
@examples(100)
def test_returned_definition_describes_the_same_vm(root: Element) -> None:
    first = wanted(tostring(root, encoding="unicode"), POOLS)
    made = machine(first)
    second = wanted(domain(made), POOLS)
    assert (second.name, second.uuid, second.vcpus) == (made.name, made.uuid, made.vcpus)
    assert (second.memory_kib, second.on_crash) == (made.memory_kib, made.on_crash)
    assert sorted(second.disks) == sorted(disk.path for disk in made.disks)
    assert [card.network for card in second.cards] == [card.network for card in made.cards]
    assert [card.mac for card in second.cards] == [card.mac.lower() for card in made.cards]
