"""UUIDs as the protocol packs them, and as texts."""

from __future__ import annotations

from hashlib import sha256


def uuid_text(uuid: bytes) -> str:
    digits = uuid.hex()
    return "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]))


def uuid_from(text: str) -> bytes:
    """Return the UUID that ``text`` shows, with dashes or without. Raises ``ValueError``."""
    try:
        uuid = bytes.fromhex(text.strip().replace("-", ""))
    except ValueError:
        uuid = b""
    if len(uuid) != 16:
        raise ValueError(f"malformed uuid {text.strip()[:50]!r}")
    return uuid


def uuid_named(name: str) -> bytes:
    """Return a UUID that is always the same for ``name``."""
    digits = bytearray(sha256(name.encode()).digest()[:16])
    digits[6] = 0x80 | digits[6] & 0x0F
    digits[8] = 0x80 | digits[8] & 0x3F
    return bytes(digits)
