"""Numbers and sizes in the documents of clients."""

from __future__ import annotations

from xml.etree.ElementTree import Element

from cluster.frontends.libvirt.documents.elements import bad_document

_POWERS = {letter: power for power, letter in enumerate("kmgtpe", start=1)}
_MOST_BYTES = 1 << 60


def whole_number(text: str | None, what: str, most: int, least: int = 1) -> int:
    stripped = (text or "").strip()[:30]
    # Python reads more forms of numbers than the documents have.
    if not (stripped.isascii() and stripped.isdigit() and least <= int(stripped) <= most):
        raise bad_document(f"{what}: {stripped!r} is not a number from {least} to {most}")
    return int(stripped)


def size_bytes(element: Element, usual_unit: str, least: int = 1) -> int:
    """Return a size, which has ``usual_unit`` where the client names none."""
    name = element.get("unit", usual_unit)
    unit = _unit_bytes(name)
    return whole_number(element.text, f"{element.tag} in {name}", _MOST_BYTES // unit, least) * unit


def _unit_bytes(name: str) -> int:
    """Return the bytes of a unit: 1000 for ``KB``, 1024 for ``k`` and ``KiB``."""
    written = name.strip().lower()
    if written in ("b", "byte", "bytes"):
        return 1
    base = {"": 1024, "ib": 1024, "b": 1000}.get(written[1:])
    if base is None or written[:1] not in _POWERS:
        raise bad_document(f"unknown unit {name[:30]!r}")
    return int(base ** _POWERS[written[0]])
