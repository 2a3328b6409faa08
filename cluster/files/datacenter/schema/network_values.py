"""Types of single values of networks, in the forms in which people write them."""

from __future__ import annotations

import re
from ipaddress import IPv4Network
from typing import Annotated, Any

from cluster.files.datacenter.schema.mistakes import shown
from cluster.files.datacenter.schema.readers import Before, Limits, Parsed
from cluster.files.datacenter.schema.values import Rate, lower
from cluster.files.datacenter.schema.written import RateText
from fusion.errors import InvalidInput
from fusion.networks.addresses import plain_address
from fusion.networks.switching.vlans import tidy
from fusion.units import parse_rate

#: Limits of broadcasts that are switched on without a number, in kbit/s, as in FusionCompute.
ARP_DEFAULT_KBPS, IP_DEFAULT_KBPS = 2, 10

#: IPv4 address without a prefix length.
ADDRESS = re.compile(r"[0-9]+(?:\.[0-9]+){3}", re.ASCII)
_VLAN_KEYS = ("vlan", "vlans", "trunk")
_VLANS = re.compile(r"[0-9]+(?:\s*-\s*[0-9]+)?", re.ASCII)
_NUMBER = re.compile(r"[0-9]{1,30}", re.ASCII)


def _text(value: object) -> object:
    """Return a number as text: YAML reads ``10`` as one, and ``1-5`` as text."""
    if isinstance(value, int) and not isinstance(value, bool):
        return str(value)
    return value.strip() if isinstance(value, str) else value


def _vlans(value: object) -> object:
    """Return VLANs, which may be a list, as text without spaces."""
    if isinstance(value, list) and value:
        parts = [_text(part) for part in value]
        if all(isinstance(part, str) for part in parts):
            value = ",".join(map(str, parts))
    value = _text(value)
    return tidy(value) if isinstance(value, str) else value


def joined_vlans(written: dict[Any, Any]) -> dict[Any, Any]:
    """Return a mapping in which VLANs follow their key. Inside braces, YAML reads ``trunk: 1-5,9``
    as two keys.
    """
    joined: dict[Any, Any] = {}
    last: object = None
    for key, item in written.items():
        if item is None and last in _VLAN_KEYS and _VLANS.fullmatch(str(key)):
            joined[last] = f"{joined[last]},{key}"
        else:
            joined[key], last = item, key
    return joined


def _network(value: object) -> object:
    """Return an IPv4 network with its prefix length; a mask may stand in its place."""
    if not isinstance(value, str):
        return value
    text = "".join(value.split())
    try:
        return str(IPv4Network(text))
    except ValueError:
        return text  # the checks report it


def _range(value: object) -> object:
    """Return a range of addresses without spaces."""
    return "".join(value.split()) if isinstance(value, str) else value


def _address(value: object) -> object:
    """Return an address without the prefix length of its network."""
    return plain_address(value) if isinstance(value, str) else _text(value)


def _gateway(value: object) -> object:
    """Return ``none`` in any form in which YAML reads it."""
    if value is False or (isinstance(value, str) and value.strip().lower() == "none"):
        return "none"
    return _address(value)


def words(value: object) -> object:
    """Return a list of what may be written as one text with commas, or as a single value."""
    if isinstance(value, str):
        return [part.strip() for part in value.split(",")]
    return value if isinstance(value, list) else [value]


def lower_words(value: object) -> object:
    """Return a list as ``words`` does, in lower case."""
    found = words(value)
    return [lower(each) for each in found] if isinstance(found, list) else found


def _suppression(default_kbps: int) -> Parsed:
    """Return the validator of a limit in kbit/s; ``true`` is the usual one, 0 is none."""

    def validate(value: object) -> int:
        if isinstance(value, bool):
            return default_kbps if value else 0
        if isinstance(value, str) and _NUMBER.fullmatch(value.strip()):
            value = int(value)
        if isinstance(value, int | float):
            value = f"{value} kbit/s"
        kbps = parse_rate(value) / 1000
        if 0 < kbps < 1 or kbps != round(kbps):
            raise InvalidInput(f"{shown(value)} is not a whole number of kbit/s; for example, 10")
        return round(kbps)

    return Parsed(validate, RateText | bool)


Text = Annotated[str, Before(_text, int), Limits(1)]
VlanList = Annotated[str, Before(_vlans, int | list[int | str]), Limits(1)]
Network = Annotated[str, Before(_network), Limits(1)]
AddressRange = Annotated[str, Before(_range), Limits(1)]
Address = Annotated[str, Before(_address, int), Limits(1)]
GatewayAddress = Annotated[str, Before(_gateway, int | bool), Limits(1)]
ArpSuppression = Annotated[int, _suppression(ARP_DEFAULT_KBPS)]
IpSuppression = Annotated[int, _suppression(IP_DEFAULT_KBPS)]
Bits = Rate  #: written as ``50Mbit``
