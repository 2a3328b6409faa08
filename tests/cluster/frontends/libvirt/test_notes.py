"""Texts that clients keep in the definitions of VMs."""

from __future__ import annotations

import pytest

from cluster.frontends.libvirt.documents.notes import note
from tests.cluster.frontends.libvirt.definitions import VIRT_INSTALL

DEFINITION = VIRT_INSTALL.replace(
    "<metadata>", "<title>Web</title><description>of the shop &amp; more</description><metadata>"
)
LIBOSINFO = "http://libosinfo.org/xmlns/libvirt/domain/1.0"


@pytest.mark.parametrize(
    ("kind", "uri", "text"),
    [
        (0, None, "of the shop & more"),
        (1, None, "Web"),
        (2, LIBOSINFO, '<libosinfo:os id="http://debian.org/debian/12" />'),
        (2, "http://example.org/other", ""),
        (7, None, ""),
    ],
)
def test_notes_are_found_by_their_kind(kind: int, uri: str | None, text: str) -> None:
    found = note(DEFINITION, kind, uri)
    assert text in found
    assert bool(text) == bool(found)


def test_vm_of_the_emulator_has_none() -> None:
    assert note("", 1, None) == ""
