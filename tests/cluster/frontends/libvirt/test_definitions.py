"""VMs in the XML of clients."""

from __future__ import annotations

import pytest

from cluster.frontends.libvirt.documents.definitions import wanted
from cluster.frontends.libvirt.documents.elements import DEEPEST, LONGEST
from cluster.frontends.libvirt.machines import Wanted, WantedCard
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError
from cluster.frontends.libvirt.uuids import uuid_from
from tests.cluster.frontends.libvirt.definitions import POOL, TERRAFORM, VIRT_INSTALL

POOLS = [POOL]


def read(inner: str, root: str = "<domain>") -> Wanted:
    """Read a domain that has a name, and what ``inner`` adds."""
    return wanted(f"{root}<name>a</name>{inner}</domain>", POOLS)


def refusal(xml: str) -> LibvirtError:
    with pytest.raises(LibvirtError) as caught:
        wanted(xml, POOLS)
    return caught.value


def test_definition_of_virt_install() -> None:
    assert wanted(VIRT_INSTALL, POOLS) == Wanted(
        name="new-01",
        uuid=uuid_from("433c3d74-5a04-4324-8b02-f5962c8badf9"),
        vcpus=2,
        memory_kib=2 << 20,
        disks=["/fusion/ds-01/free"],
        cards=[WantedCard("default", "52:54:00:6d:b3:60")],
        definition=VIRT_INSTALL,
    )


def test_definition_of_terraform() -> None:
    assert wanted(TERRAFORM, POOLS) == Wanted(
        name="db-01",
        uuid=None,
        vcpus=1,
        memory_kib=512 << 10,
        disks=["/fusion/ds-01/vol-system", "/fusion/ds-01/vol-data"],
        cards=[WantedCard("default"), WantedCard("backup")],
        definition=TERRAFORM,
    )


@pytest.mark.parametrize(
    ("element", "kib"),
    [
        ("<memory>1000</memory>", 1000),
        ("<memory unit='KiB'> 1000\n</memory>", 1000),
        ("<memory unit='k'>1000</memory>", 1000),
        ("<memory unit='KB'>1024</memory>", 1000),
        ("<memory unit='bytes'>1025</memory>", 2),
        ("<memory unit='b'>1024</memory>", 1),
        ("<memory unit='MB'>1</memory>", 977),
        ("<memory unit='M'>1</memory>", 1 << 10),
        ("<memory unit='mib'>1</memory>", 1 << 10),
        ("<memory unit='GiB'>3</memory>", 3 << 20),
        ("<memory unit='T'>1</memory>", 1 << 30),
    ],
)
def test_memory_has_units(element: str, kib: int) -> None:
    assert read(element).memory_kib == kib


def test_vcpus_at_the_start_are_the_current_ones() -> None:
    memory = "<memory>1</memory>"
    assert read(memory).vcpus == 1
    assert read(memory + "<vcpu placement='static' current='2'>8</vcpu>").vcpus == 2


def test_emulated_disks_and_responses_to_crashes_are_read() -> None:
    disk = "<disk><source file='/fusion/ds-01/a'/><target dev='hda' bus='ide'/></disk>"
    read_in = read(
        f"<memory>1</memory><on_crash>coredump-destroy</on_crash><devices>{disk}</devices>"
    )
    assert (read_in.emulated_disks, read_in.on_crash) == (True, "destroy")


@pytest.mark.parametrize(
    ("xml", "code", "part"),
    [
        ("", Code.XML_ERROR, "no element found"),
        ("<domain><name>a</name>", Code.XML_ERROR, "no element found"),
        ("<network/>", Code.XML_ERROR, "unexpected root element <network>"),
        ("<domain><memory>1</memory></domain>", Code.XML_ERROR, "missing domain name"),
        ("<domain><name>a</name></domain>", Code.XML_ERROR, "missing element <memory>"),
        ("<domain><name>a</name><memory>many</memory></domain>", Code.XML_ERROR, "'many'"),
        ("<domain><name>a</name><memory>0</memory></domain>", Code.XML_ERROR, "'0'"),
        ("<domain><name>a</name><memory>٣</memory></domain>", Code.XML_ERROR, "not a number"),
        ("<domain><name>a</name><memory unit='x'>1</memory></domain>", Code.XML_ERROR, "unit 'x'"),
        (
            "<domain><name>a</name><memory unit='EiB'>9</memory></domain>",
            Code.XML_ERROR,
            "memory in EiB: '9'",
        ),
        (
            "<domain><name>a</name><uuid>1</uuid><memory>1</memory></domain>",
            Code.XML_ERROR,
            "uuid '1'",
        ),
        (
            "<domain><name>a</name><memory>1</memory><devices><disk/></devices></domain>",
            Code.XML_ERROR,
            "disk 1 doesn't specify a file",
        ),
        (
            "<domain><name>a</name><memory>1</memory><devices><disk>"
            "<source pool='none' volume='b'/></disk></devices></domain>",
            Code.NO_VOLUME,
            "'b' in pool 'none'",
        ),
        (
            "<domain><name>a</name><memory>1</memory><devices><disk>"
            "<source pool='ds-01' volume='none'/></disk></devices></domain>",
            Code.NO_VOLUME,
            "'none'",
        ),
        (
            "<domain type='xen'><name>a</name><memory>1</memory></domain>",
            Code.CONFIG_UNSUPPORTED,
            "'xen'",
        ),
        (
            "<domain><name>a</name><memory>1</memory><os><type arch='aarch64'>hvm</type></os>"
            "</domain>",
            Code.CONFIG_UNSUPPORTED,
            "'aarch64'",
        ),
        (
            "<domain><name>a</name><memory>1</memory><devices><interface type='hostdev'/>"
            "</devices></domain>",
            Code.CONFIG_UNSUPPORTED,
            "'hostdev'",
        ),
    ],
)
def test_other_definitions_are_refused_with_the_place(xml: str, code: Code, part: str) -> None:
    error = refusal(xml)
    assert error.code is code
    assert part in str(error)


def test_entities_are_never_expanded() -> None:
    levels = "".join(
        f'<!ENTITY {letter} "{f"&{inner};" * 10}">'
        for inner, letter in zip("abcdefghij", "bcdefghijk", strict=True)
    )
    bomb = f'<!DOCTYPE domain [<!ENTITY a "aaaaaaaaaa">{levels}]><domain><name>&k;</name></domain>'
    assert "DOCTYPE" in str(refusal(bomb))
    file = '<!DOCTYPE domain [<!ENTITY a SYSTEM "file:///etc/hostname">]><domain>&a;</domain>'
    assert "DOCTYPE" in str(refusal(file))


def test_long_and_deep_definitions_are_refused() -> None:
    assert "bytes" in str(refusal("<domain>" + " " * LONGEST))
    assert "bytes" in str(refusal("<domain>" + "ö" * (LONGEST // 2)))
    deep = "<a>" * DEEPEST + "</a>" * DEEPEST
    assert "are nested more than" in str(refusal(f"<domain>{deep}</domain>"))
