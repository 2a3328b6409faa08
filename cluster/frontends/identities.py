"""URNs, URIs and UUIDs of objects, which are the same in all front ends.

They are made of names, so they survive every restart.
"""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import sha256

from cluster.frontends.http.errors import not_found


class Urns:
    """URNs of one datacenter, such as ``urn:sites:3DC507A1:vms:i-00000001``.

    An object is given by its kind and identity: ``of("vms", "i-00000001")``. Nested objects have
    more pairs: ``of("vms", "i-00000001", "snapshots", "7")``.
    """

    def __init__(self, datacenter: str) -> None:
        self.site_id = sha256(datacenter.encode()).hexdigest()[:8].upper()
        self.site = f"urn:sites:{self.site_id}"

    def of(self, *parts: str) -> str:
        return ":".join((self.site, *parts))

    def uri(self, *parts: str) -> str:
        return uri_of(self.of(*parts))

    def both(self, *parts: str) -> dict[str, str]:
        """Return ``urn`` and ``uri`` of an object, for its JSON."""
        urn = self.of(*parts)
        return {"urn": urn, "uri": uri_of(urn)}

    def parts(self, written: str) -> tuple[str, ...]:
        """Return the parts of a URN or URI below the site: ``("vms", "i-00000001")``.

        Raises ``HttpError`` where it belongs to no object of this site.
        """
        parts = written.strip().strip("/").replace("/", ":").split(":")
        if parts[0] in ("urn", "service") and parts[1:3] == ["sites", self.site_id]:
            # The URI of a folder has another word than its URN.
            return tuple("folders" if part == "folder" else part for part in parts[3:])
        raise not_found(f"object {written!r} not found")

    def identity(self, written: str, kind: str) -> str:
        """Return the identity in the URN or URI of an object of ``kind``, such as ``hosts``."""
        parts = self.parts(written)
        if len(parts) < 2 or parts[-2] != kind:
            raise not_found(f"{written} is not one of the {kind}")
        return parts[-1]


def last_part(written: str) -> str:
    """Return the identity at the end of a URN or URI, or one that stands alone."""
    return written.replace("/", ":").rpartition(":")[2]


def uri_of(urn: str) -> str:
    return "/service" + urn.removeprefix("urn").replace(":", "/")


def uuid_of(urn: str, labels: Mapping[str, str]) -> str:
    """Return the UUID that a client gave the VM with ``urn``, or one that never changes."""
    if labels.get("uuid"):
        return labels["uuid"]
    digits = sha256(urn.encode()).hexdigest()
    return "-".join(
        (digits[:8], digits[8:12], f"8{digits[13:16]}", f"8{digits[17:20]}", digits[20:32])
    )
