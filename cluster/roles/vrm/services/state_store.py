"""States of services in the store, so that outages go on when the VRM was restarted."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict

from cluster.roles.vrm.tasks.store import VrmStore
from fusion.availability.services.present import ServiceState, ServiceStates, State
from fusion.availability.services.spec import ServiceGroup, ServiceSpec


def load(
    store: VrmStore, services: Mapping[str, ServiceSpec], first: ServiceStates
) -> ServiceStates:
    """Return the stored states, or those of ``first`` for services without any."""
    found, at_s, leaders = dict(first.services), first.at_s, dict[ServiceGroup, str]()
    for name, stored_s, text in store.read("SELECT name, at_s, state FROM services"):
        if name in services:
            fields, at_s = json.loads(text), stored_s
            leading = zip(services[name].groups, fields.pop("leaders"), strict=True)
            leaders |= {group: vm for group, vm in leading if vm}
            fields |= {"state": State(fields["state"]), "silent": tuple(fields["silent"])}
            found[name] = ServiceState(**fields)
    return ServiceStates(at_s, found, leaders)


def save(store: VrmStore, services: Mapping[str, ServiceSpec], states: ServiceStates) -> None:
    rows = []
    for name, one in states.services.items():
        leaders = [states.leaders.get(group, "") for group in services[name].groups]
        rows.append((name, states.at_s, json.dumps(asdict(one) | {"leaders": leaders})))
    store.write_many("REPLACE INTO services (name, at_s, state) VALUES (?, ?, ?)", rows)
