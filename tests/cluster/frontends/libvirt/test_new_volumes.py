"""Volumes in the XML of clients."""

from __future__ import annotations

import pytest

from cluster.frontends.libvirt.documents.new_volumes import wanted_volume
from cluster.frontends.libvirt.documents.resources import volume
from cluster.frontends.libvirt.machines import Volume, WantedVolume
from cluster.frontends.libvirt.protocol.errors import LibvirtError


def test_volume_with_all_that_is_used() -> None:
    xml = """<volume type='file'>
      <name>disk.qcow2</name>
      <capacity unit='GiB'>2</capacity>
      <allocation>0</allocation>
      <target><format type='qcow2'/><permissions><mode>0644</mode></permissions></target>
      <backingStore><path>/fusion/ds-01/base</path><format type='qcow2'/></backingStore>
    </volume>"""
    assert wanted_volume(xml) == WantedVolume(
        "disk.qcow2", 2 << 30, thin=True, format="qcow2", backing="/fusion/ds-01/base"
    )


def test_volume_reserves_its_space_unless_its_client_names_less() -> None:
    plain = "<volume><name>a</name><capacity>100</capacity>{}</volume>"
    assert wanted_volume(plain.format("")) == WantedVolume("a", 100)
    assert not wanted_volume(plain.format("<allocation>100</allocation>")).thin


@pytest.mark.parametrize(
    ("xml", "reason"),
    [
        ("<domain/>", "expecting <volume>"),
        ("<volume><capacity>1</capacity></volume>", "missing volume name"),
        ("<volume><name>a</name></volume>", "missing capacity"),
        ("<volume><name>a</name><capacity>-1</capacity></volume>", "'-1' is not a number"),
    ],
)
def test_other_volumes_are_refused(xml: str, reason: str) -> None:
    with pytest.raises(LibvirtError, match=reason):
        wanted_volume(xml)


def test_volume_is_returned_as_it_was_described() -> None:
    made = Volume("a", "/fusion/ds-01/a", 100, 100, "qcow2", "/fusion/ds-01/base")
    assert wanted_volume(volume(made)) == WantedVolume(
        "a", 100, format="qcow2", backing="/fusion/ds-01/base"
    )
