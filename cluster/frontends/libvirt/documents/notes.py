"""Titles, descriptions and elements of other programs, which clients keep in definitions."""

from __future__ import annotations

from cluster.frontends.libvirt.documents.elements import parsed, text_of, written

_DESCRIPTION, _TITLE, _ELEMENT = 0, 1, 2


def note(definition: str, kind: int, uri: str | None) -> str:
    """Return the text of this ``kind``, or the element whose namespace is ``uri``; empty if a
    client has written none.
    """
    if not definition:
        return ""
    root = parsed(definition)
    if kind in (_DESCRIPTION, _TITLE):
        return text_of(root, "title" if kind == _TITLE else "description")
    for element in root.findall("metadata/*") if kind == _ELEMENT else ():
        prefix, colon, _ = element.tag.partition(":")
        if element.get(f"xmlns:{prefix}" if colon else "xmlns") == uri:
            return written(element)
    return ""
