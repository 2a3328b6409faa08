"""Port groups and security groups: settings and rules that ports share."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TypedDict, Unpack

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations import network_rows
from cluster.api.operations.arguments import Texts, count, several, texts
from cluster.api.operations.rows import Row
from cluster.api.operations.security_rules import parse_rule
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from fusion.base.names import suggestion
from fusion.errors import InvalidInput
from fusion.networks.switching.vlans import tidy
from fusion.units import parse_rate


class PortGroupOptions(TypedDict, total=False):
    """Port group settings, named after the options of ``fusion net port-group``.

    Rates are bits per second or strings, and ``"none"`` removes a limit. None leaves a setting
    unchanged.
    """

    #: A single untagged VLAN; 0 for none.
    vlan: int | str | None
    #: Several VLANs, such as ``"1-5,9"``.
    trunk: int | str | Iterable[int | str] | None
    #: VLAN for untagged frames on a trunk.
    native: int | None
    #: ``static``, or ``dynamic`` if ports exist only while their VMs are on.
    binding: str | None
    sent: float | str | None
    sent_peak: float | str | None
    sent_burst: float | str | None
    received: float | str | None
    received_peak: float | str | None
    received_burst: float | str | None
    #: On congested uplinks, 2 is served first and 7 last.
    priority: int | None
    weight: int | None
    dhcp_isolation: bool | None
    ip_mac_binding: bool | None
    #: ARP broadcast limit; a plain number is in kbit/s.
    arp_suppression: int | str | None
    #: Limit for other broadcasts; a plain number is in kbit/s.
    ip_suppression: int | str | None


async def add_port_group(
    connection: Connection,
    name: str,
    *,
    subnet: str = "",
    switch: str = "",
    **options: Unpack[PortGroupOptions],
) -> Row:
    group = pb.PortGroup(name=name, switch=switch, mode="access", subnet=subnet)
    _apply(group, options)
    request = pb.PutPortGroupRequest(port_group=group)
    return network_rows.port_group_row(
        await connection.call(NetworksStub(connection.channel).PutPortGroup, request)
    )


async def set_port_group(
    connection: Connection,
    name: str,
    *,
    subnet: str | None = None,
    up: bool | None = None,
    **options: Unpack[PortGroupOptions],
) -> Row:
    group = pb.PortGroup(name=name)
    paths = _apply(group, options)
    if subnet is not None:
        group.subnet = "" if subnet.lower() == "none" else subnet
        paths += ["subnet", "mode", "vlans", "native"] if group.subnet else ["subnet"]
    if up is not None:
        group.down = not values.switch(up, "up")
        paths.append("down")
    mask = FieldMask(paths=dict.fromkeys(paths))
    request = pb.PutPortGroupRequest(port_group=group, replace=True, mask=mask)
    return network_rows.port_group_row(
        await connection.call(NetworksStub(connection.channel).PutPortGroup, request)
    )


async def remove_port_group(connection: Connection, name: str) -> Row:
    request = pb.RemovePortGroupRequest(name=name)
    return network_rows.port_group_row(
        await connection.call(NetworksStub(connection.channel).RemovePortGroup, request)
    )


async def put_security_group(
    connection: Connection, name: str, rules: Texts = (), *, replace: bool = False
) -> Row:
    """Add a security group, or ``replace`` all rules of one."""
    group = pb.SecurityGroup(name=name, rules=[parse_rule(it) for it in texts(rules, "--rule")])
    request = pb.PutSecurityGroupRequest(security_group=group, replace=replace)
    return network_rows.security_group_row(
        await connection.call(NetworksStub(connection.channel).PutSecurityGroup, request)
    )


async def remove_security_group(connection: Connection, name: str) -> Row:
    request = pb.RemoveSecurityGroupRequest(name=name)
    return network_rows.security_group_row(
        await connection.call(NetworksStub(connection.channel).RemoveSecurityGroup, request)
    )


def vlan_list(given: object) -> str:
    """Return one VLAN or several as messages have them. Raises ``InvalidInput``."""
    for each in several(given):
        if not isinstance(each, str):
            count(each, "VLAN")
    return tidy(",".join(map(str, several(given))))


def _apply(group: pb.PortGroup, options: Mapping[str, object]) -> list[str]:
    """Write the given options into ``group``, and return its fields that they change."""
    known = PortGroupOptions.__annotations__
    for name in options:
        if name not in known:
            hint = suggestion(name, list(known), f"valid settings: {', '.join(known)}")
            raise InvalidInput(f"{name}: not a port group setting; {hint}")
    given = {name: value for name, value in options.items() if value is not None}
    return [*_vlans(group, given), *_shaping(group, given), *_guards(group, given)]


def _vlans(group: pb.PortGroup, given: Mapping[str, object]) -> Iterator[str]:
    if "vlan" in given and "trunk" in given:
        raise InvalidInput("--trunk: can't be combined with --vlan")
    if "vlan" in given:
        group.mode, group.vlans = "access", vlan_list(given["vlan"])
        yield from ("mode", "vlans", "native")
    if "trunk" in given:
        group.mode, group.vlans = "trunk", vlan_list(given["trunk"])
        yield from ("mode", "vlans")
    if "native" in given:
        group.native = count(given["native"], "--native")
        yield "native"
    if "binding" in given:
        binding = str(given["binding"]).lower()
        if binding not in ("static", "dynamic"):
            raise InvalidInput(f"--binding: {given['binding']!r} is neither static nor dynamic")
        group.dynamic = binding == "dynamic"
        yield "dynamic"


def _shaping(group: pb.PortGroup, given: Mapping[str, object]) -> Iterator[str]:
    for direction in ("sent", "received"):
        for ending, field in (("", "average_bps"), ("_peak", "peak_bps"), ("_burst", "burst_bits")):
            if (rate := given.get(direction + ending)) is not None:
                setattr(getattr(group.shaping, direction), field, _rate(rate, direction + ending))
                # Without an average, there is no limit at all.
                removed = not ending and str(rate).lower() == "none"
                yield f"shaping.{direction}" if removed else f"shaping.{direction}.{field}"
    for name in ("priority", "weight"):
        if (number := given.get(name)) is not None:
            if isinstance(number, int) and number < 1:  # 0 stands for the default in messages
                raise InvalidInput(f"--{name}: {number} is too small")
            setattr(group.shaping, name, count(number, f"--{name}"))
            yield f"shaping.{name}"


def _guards(group: pb.PortGroup, given: Mapping[str, object]) -> Iterator[str]:
    for name in ("dhcp_isolation", "ip_mac_binding"):
        if name in given:
            setattr(group, name, values.switch(given[name], name))
            yield name
    for name in ("arp_suppression", "ip_suppression"):
        if name in given:
            setattr(group, f"{name}_kbps", _kbps(str(given[name]), name))
            yield f"{name}_kbps"


def _rate(given: object, option: str) -> float:
    """Return bits, or bits per second; 0 for ``none``."""
    if str(given).lower() == "none":
        return 0.0
    return values.parsed(parse_rate, given, f"--{option.replace('_', '-')}")


def _kbps(text: str, option: str) -> int:
    """Return a limit in kbit/s, in which a plain number is, too."""
    bps = _rate(f"{text}kbit/s" if text.isdecimal() else text, option)
    place = f"--{option.replace('_', '-')}"
    if bps % 1000:
        raise InvalidInput(f"{place}: {text} is not a whole number of kbit/s, such as 10")
    return count(round(bps / 1000), place)
