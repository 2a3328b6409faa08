"""Filters of lists of VMs. Each one that the emulator knows filters; others are ignored."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence

from cluster.frontends.http.errors import invalid
from cluster.frontends.identities import last_part, uuid_of
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.folders import folder_and_below
from cluster.frontends.rest.labels import IS_TEMPLATE, RESOURCE_GROUP, labels_of, shown_name
from cluster.frontends.rest.network_queries import find_switch
from cluster.frontends.rest.rules import all_rules, is_in, rule_with_index
from cluster.frontends.rest.views.network_cards import Ports
from cluster.frontends.rest.views.vms import template_id, vm_status
from cluster.frontends.rest.vm_queries import volumes_of
from cluster.rpc.v1 import clones_pb2, vrm_pb2
from fusion.base.valid_names import composed
from fusion.networks.switching.config import DEFAULT_GROUP

type Row = vrm_pb2.Vm | clones_pb2.Template


def is_template(row: Row) -> bool:
    if isinstance(row, clones_pb2.Template):
        return True
    return any(label.name == IS_TEMPLATE for label in row.spec.labels)


def id_of(row: Row) -> str:
    return row.id if isinstance(row, vrm_pb2.Vm) else template_id(row)


def status_of(row: Row) -> str:
    return vm_status(row) if isinstance(row, vrm_pb2.Vm) else "stopped"


def name_of(row: Row) -> str:
    """Return the name that clients gave."""
    labels = labels_of(row.spec)
    return shown_name(row.spec, labels) if isinstance(row, vrm_pb2.Vm) else _template_name(row)


def brief(call: Call, row: Row) -> Json:
    """Return the identity and the state of a VM or template."""
    urn = call.urns.both("vms", id_of(row))
    own = {"name": name_of(row), "status": status_of(row), "idle": 0}
    return urn | {"uuid": uuid_of(urn["urn"], labels_of(row.spec))} | own


def _template_name(template: clones_pb2.Template) -> str:
    return labels_of(template.spec).get("name") or template.name


async def filtered(
    call: Call, rows: list[Row], ports: Ports, linked: Mapping[str, str]
) -> list[Row]:
    """Return the ``rows`` that the query selects.

    ``ports`` has the ports of all VMs, and ``linked`` the template of each linked clone.
    """
    rows = _matching_values(call, rows)
    rows = await _in_folder(call, rows)
    rows = await _on_switch(call, rows)
    rows = await _in_rule(call, rows)
    rows = await _outside_groups(call, rows)
    rows = _with_flags(call, rows, linked)
    rows = _with_urns(call, rows, linked)
    # Each of these steps sorts stably, so the order of a later one takes precedence.
    rows = _by_address(call, rows, ports)
    rows = _exact_names_first(call, rows)
    return _ordered(call, rows)


def _matching_values(call: Call, rows: list[Row]) -> list[Row]:
    """Select by the ``_FILTERS``. A row has to match one of the values of each key."""
    for key, make_test in _FILTERS.items():
        tests = [make_test(call, value) for value in call.query.texts(key)]
        if tests or (key in _IDENTITIES and key in call.query):
            rows = [row for row in rows if any(test(row) for test in tests)]
    return rows


async def _in_folder(call: Call, rows: list[Row]) -> list[Row]:
    folder = _scope(call, "folders")
    if folder is None:
        return rows
    inside = await folder_and_below(call, folder)
    return [row for row in rows if labels_of(row.spec).get("parentObjUrn") in inside]


async def _on_switch(call: Call, rows: list[Row]) -> list[Row]:
    switch = _scope(call, "dvswitchs")
    if switch is None:
        return rows
    groups = (await find_switch(call, "port_groups", name=switch)).port_groups
    of_switch = {group.name for group in groups if group.switch == switch}
    return [row for row in rows if of_switch & _port_groups(row)]


async def _in_rule(call: Call, rows: list[Row]) -> list[Row]:
    index = call.query.integer("drsRuleIndex")
    if index is None:
        return rows
    rule = await rule_with_index(call, index)
    return [row for row in rows if is_in(row.spec.name, rule.vms)]


def _with_flags(call: Call, rows: list[Row], linked: Mapping[str, str]) -> list[Row]:
    """Select by the keys that are true or false."""
    flags: dict[str, Test] = {
        "isTemplate": is_template,
        "isLinkClone": lambda row: id_of(row) in linked,
        "isBindingHost": lambda row: bool(row.spec.pinned_to),
    }
    for key, has_flag in flags.items():
        wanted = call.query.boolean(key)
        if wanted is not None:
            rows = [row for row in rows if has_flag(row) == wanted]
    return rows


def _with_urns(call: Call, rows: list[Row], linked: Mapping[str, str]) -> list[Row]:
    """Select the linked clones of ``templateUrn``, and the VMs that ``vmurns`` lists."""
    template = call.query.text("templateUrn")
    if template is not None:
        source = call.urns.identity(template, "vms")
        rows = [row for row in rows if linked.get(id_of(row)) == source]
    if "vmurns" in call.query:
        chosen = {call.urns.identity(urn, "vms") for urn in call.query.listed("vmurns")}
        rows = [row for row in rows if id_of(row) in chosen]
    return rows


def _exact_names_first(call: Call, rows: list[Row]) -> list[Row]:
    """Sort exact matches before partial ones: clients that look for one name take the first."""
    exact = {_folded(name) for name in call.query.texts("name")}
    if not exact:
        return rows
    return sorted(rows, key=lambda row: _folded(name_of(row)) not in exact)


async def _outside_groups(call: Call, rows: list[Row]) -> list[Row]:
    """Select by ``resourceGroupFlag``: 1 for VMs in no group, 2 for those without such a rule."""
    flag = call.query.integer("resourceGroupFlag")
    if flag is None:
        return rows
    if flag == 1:
        return [row for row in rows if RESOURCE_GROUP not in labels_of(row.spec)]
    if flag != 2:
        raise invalid("resourceGroupFlag: expected 1 (in no group) or 2 (in no rule)")
    rules = [rule for rule in await all_rules(call) if rule.kind == "keep-apart"]
    return [row for row in rows if not any(is_in(row.spec.name, rule.vms) for rule in rules)]


type Test = Callable[[Row], bool]


def _by_name(call: Call, value: str) -> Test:
    return lambda row: _folded(value) in _folded(name_of(row))


def _folded(name: str) -> str:
    """Return ``name`` in the form in which filters compare it."""
    return composed(name).lower()


def _by_id(call: Call, value: str) -> Test:
    identity = last_part(value).lower()
    return lambda row: id_of(row).lower() == identity


def _by_uuid(call: Call, value: str) -> Test:
    return lambda row: (
        uuid_of(call.urns.of("vms", id_of(row)), labels_of(row.spec)).lower() == value.lower()
    )


def _by_external_uuid(call: Call, value: str) -> Test:
    return lambda row: labels_of(row.spec).get("externalUuid", "").lower() == value.lower()


def _by_description(call: Call, value: str) -> Test:
    return lambda row: value.lower() in labels_of(row.spec).get("description", "").lower()


def _by_group(call: Call, value: str) -> Test:
    def test(row: Row) -> bool:
        group = row.group if isinstance(row, vrm_pb2.Vm) else ""
        return value.lower() in labels_of(row.spec).get("group", group).lower()

    return test


def _by_status(call: Call, value: str) -> Test:
    wanted = {each.strip().lower() for each in value.split(",")}
    return lambda row: status_of(row) in wanted


def _by_driver(call: Call, value: str) -> Test:
    return lambda row: (status_of(row) == "running") == (value.lower() == "running")


def _by_type(call: Call, value: str) -> Test:
    return lambda row: value == "0"


def _by_scope(call: Call, value: str) -> Test:
    """Select the VMs of a cluster, host, datastore, volume or VM. All are in the site."""
    parts = call.urns.parts(value)
    if not parts or (len(parts) == 2 and parts[0] in ("folders", "dvswitchs")):
        return lambda row: True  # see _in_folder and _on_switch
    kind, identity = parts[-2:] if len(parts) > 1 else ("", "")
    tests: dict[str, Test] = {
        "clusters": lambda row: row.spec.cluster == identity,
        "hosts": lambda row: isinstance(row, vrm_pb2.Vm) and row.host == identity,
        "datastores": lambda row: any(each.datastore == identity for each in row.spec.volumes),
        "volumes": lambda row: isinstance(row, vrm_pb2.Vm) and identity in volumes_of(row),
        "vms": lambda row: id_of(row) == identity,
        "portgroups": lambda row: identity in _port_groups(row),
    }
    if kind not in tests:
        raise invalid(f"scope: {value} has no VMs; use a {', '.join(tests)} URN")
    return tests[kind]


def _scope(call: Call, kind: str) -> str | None:
    """Return the identity of the object in ``scope``, if it is of ``kind``."""
    for urn in call.query.texts("scope"):
        parts = call.urns.parts(urn)
        if len(parts) == 2 and parts[0] == kind:
            return parts[1]
    return None


def _port_groups(row: Row) -> set[str]:
    """Return the port groups of a VM; cards that name none are in the default one.

    Without a distributed switch, labels have the port groups.
    """
    shown = {one.value for one in row.spec.labels if _GROUP.fullmatch(one.name)}
    groups = {card.port_group or DEFAULT_GROUP for card in row.spec.vnics}
    return shown or groups or {DEFAULT_GROUP}


#: Filters that select one VM. Without a value they select none: clients delete the first VM.
_IDENTITIES = ("vmId", "uuid", "externalUuid")

_FILTERS: dict[str, Callable[[Call, str], Test]] = {
    "vmId": _by_id,
    "uuid": _by_uuid,
    "externalUuid": _by_external_uuid,
    "name": _by_name,
    "scope": _by_scope,
    "status": _by_status,
    "group": _by_group,
    "description": _by_description,
    "pvDriverStatus": _by_driver,
    "vmType": _by_type,
}


#: Keys of the query that change which VMs are listed, or their order.
_OTHERS = (
    "isLinkClone",
    "isBindingHost",
    "templateUrn",
    "vmurns",
    "ip",
    "mac",
    "orderField",
    "drsRuleIndex",
    "resourceGroupFlag",
)


def has_filter(call: Call) -> bool:
    """Return whether the query selects or orders VMs, except that it leaves templates out."""
    named = any(name in call.query for name in (*_FILTERS, *_OTHERS))
    return named or call.query.boolean("isTemplate") is True


def _by_address(call: Call, rows: list[Row], ports: Ports) -> list[Row]:
    """Select VMs by parts of their addresses. Those with exactly such an address come first."""
    wanted = {key: [one.lower() for one in call.query.texts(key)] for key in ("ip", "mac")}
    if not any(wanted.values()):
        return rows
    for key, parts in wanted.items():
        if parts:
            own = [(row, _addresses(row, ports, key)) for row in rows]
            fitting = [
                (row, addresses)
                for row, addresses in own
                if any(part in address for part in parts for address in addresses)
            ]
            fitting.sort(key=lambda each: not each[1] & {*parts})
            rows = [row for row, _ in fitting]
    return rows


def _addresses(row: Row, ports: Ports, key: str) -> set[str]:
    """Return the IP or MAC addresses of a VM. Without a switch, labels have them."""
    if ports is not None:
        own = ports.get(int(row.id[2:]), ()) if isinstance(row, vrm_pb2.Vm) else ()
        if key == "mac":
            return {status.port.mac.lower() for status in own}
        return {address for status in own for address in status.port.addresses}
    label = _ADDRESS[key]
    return {one.value for one in row.spec.labels if label.fullmatch(one.name)}


#: Labels with the address and the port group of a network card.
_ADDRESS = {key: re.compile(rf"nics\.\d+\.{key}") for key in ("ip", "mac")}
_GROUP = re.compile(r"nics\.\d+\.portGroup")

_ORDERS: dict[str, Callable[[Row], str | int]] = {
    "name": lambda row: name_of(row).lower(),
    "status": status_of,
    "cpuquantity": lambda row: row.spec.vcpus,
    "memoryquantity": lambda row: row.spec.memory_bytes,
}


def _ordered(call: Call, rows: Sequence[Row]) -> list[Row]:
    """Return ``rows`` in the order that the query names, by default that of their creation."""
    order = _ORDERS.get((call.query.text("orderField") or "").lower())
    if order is None:
        return [*rows]
    return sorted(rows, key=order, reverse=(call.query.text("order") or "").lower() == "desc")
