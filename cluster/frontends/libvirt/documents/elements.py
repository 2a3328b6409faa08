"""Elements of XML documents: how they are written, and safely read."""

from __future__ import annotations

from xml.etree.ElementTree import Element, SubElement, TreeBuilder, indent, tostring
from xml.parsers import expat

from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError

#: Bytes of a document that clients send. The VRM keeps no more.
LONGEST = 1 << 16
#: Elements within each other. Every reader of a document takes stack for each.
DEEPEST = 50


def add(parent: Element, tag: str, text: object = None, **attributes: object) -> Element:
    element = SubElement(parent, tag, {name: str(value) for name, value in attributes.items()})
    if text is not None:
        element.text = str(text)
    return element


def written(root: Element) -> str:
    indent(root)
    return tostring(root, encoding="unicode") + "\n"


def text_of(parent: Element, path: str) -> str:
    return (parent.findtext(path) or "").strip()


def bad_document(reason: str) -> LibvirtError:
    return LibvirtError(Code.XML_ERROR, f"XML error: {reason}")


def parsed(text: str) -> Element:
    """Return the root of a client's document, whose names keep their prefixes.

    Raises ``LibvirtError``, also for a document that declares types or entities: expanded, they
    could take any amount of memory.
    """
    size = len(text.encode(errors="replace"))
    if size > LONGEST:
        raise bad_document(f"{size} bytes exceeds the limit of {LONGEST}")
    builder, parser = TreeBuilder(), expat.ParserCreate()
    parser.buffer_text = True
    parser.StartElementHandler = builder.start
    parser.EndElementHandler = builder.end
    parser.CharacterDataHandler = builder.data
    parser.StartDoctypeDeclHandler = _refuse_types
    try:
        parser.Parse(text, True)
    except expat.ExpatError as error:
        raise bad_document(str(error)) from error
    root = builder.close()
    level = [root]
    for _ in range(DEEPEST):
        level = [child for parent in level for child in parent]
        if not level:
            return root
    raise bad_document(f"elements are nested more than {DEEPEST} deep")


def _refuse_types(*_: object) -> None:
    raise bad_document("DOCTYPE is not allowed")
