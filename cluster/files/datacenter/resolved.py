"""Datacenter files in resolved form: the state of a running datacenter, as programs write it."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from fusion.availability.services.clients import with_service_clients
from fusion.errors import InvalidInput
from fusion.settings.platforms import platform_named
from fusion.spec import Datacenter

#: Beginning of these files, by which they are told from those that people write.
_BEGINNING = '{"resolved":'

#: Changes that experiments need.
_ALLOWED: tuple[tuple[str, object], ...] = (("clients", []), ("hosts_per_actor", 1))


def resolved_text(datacenter: Datacenter, *, with_secrets: bool = True) -> str:
    """Return ``datacenter`` as a file that ``load`` reads."""
    from cluster.files.datacenter_json import to_json

    tree = to_json(datacenter, with_secrets=with_secrets)
    facts = json.dumps(tree, ensure_ascii=False, allow_nan=False)
    return f"{_BEGINNING} {facts}}}\n"


def is_resolved(text: str) -> bool:
    return text.startswith(_BEGINNING)


def read_resolved(
    text: str, source: str, *, speed: float | None, policy: str | None, replaced: Mapping[str, Any]
) -> Datacenter:
    """Return the datacenter in ``text``, at ``speed`` if given.

    Its other values are fixed, except for its platform. An experiment can do without clients other
    than those of services, and give each host a process. Raises ``DatacenterFileError``.
    """
    from cluster.files.datacenter_json import from_json  # few files need it, and it imports much

    changes = {key: value for key, value in replaced.items() if (key, value) not in _ALLOWED}
    platform = changes.pop("platform", None)
    if policy is not None:
        changes["policy"] = policy
    if changes:
        raise DatacenterFileError(
            f"{key}: {source} is a datacenter's state, which can't be changed; remove this key"
            for key in changes
        )
    try:
        datacenter = from_json(json.loads(text)["resolved"])
    except (ValueError, InvalidInput) as error:
        raise DatacenterFileError([f"{source} is damaged: {error}"]) from None
    datacenter = datacenter.with_hosts(datacenter.hosts)  # older exports have a history of hosts
    if platform is not None:
        from cluster.files.datacenter.platform_change import on_platform

        datacenter = on_platform(datacenter, platform_named(str(platform)))
    if "hosts_per_actor" in replaced:
        datacenter = replace(datacenter, hosts_per_actor=1)
    if "clients" in replaced:
        clients = with_service_clients((), datacenter.services, datacenter.vms)
        datacenter = replace(datacenter, clients=clients)
    return datacenter if speed is None else replace(datacenter, speed=speed)
