"""Configuration of the distributed switch, in durable revisions."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import takewhile
from typing import Any

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.rpc import networks
from cluster.rpc.v1 import network_pb2 as pb
from fusion.hosts.changes import with_cards
from fusion.networks.switching.config import NetworkConfig

#: Kinds of objects, as in ``networks.KINDS``.
PORT_GROUP = "port-group"
SECURITY_GROUP = "security-group"
SUBNET = "subnet"
SWITCH = "switch"
MIRROR = "mirror"
FIREWALL = "firewall"

#: Name of the durable counter of revisions.
_COUNTER = "network"


class NetworkConfiguration:
    """Configuration of the datacenter file, with the stored changes of operators.

    Every change is in the store, with its revision, when its method returns.
    """

    def __init__(self, core: Core, initial: NetworkConfig) -> None:
        self._store, self._inventory = core.store, core.inventory
        #: Configuration of the datacenter file, with which hosts boot.
        self.initial = initial
        changes: dict[str, dict[str, Any]] = {}
        revisions: dict[tuple[str, str], int] = {}
        rows = core.store.read(
            "SELECT kind, name, revision, object FROM network_changes ORDER BY rowid"
        )
        for name, key, revision, written in rows:
            kind = networks.KINDS.get(name)
            if kind is None:
                continue  # of another part
            revisions[name, key] = revision
            item = None if written is None else kind.message.FromString(written)
            changes.setdefault(name, {})[key] = item and kind.from_message(item)
        #: Revision of the last change of each object, by kind and name; the latest comes last.
        #: Removed ones stay.
        self._changed = dict(sorted(revisions.items(), key=lambda row: row[1]))
        ((revision,),) = core.store.read(
            "SELECT COALESCE(MAX(value), 0) FROM meta WHERE key = ?", (_COUNTER,)
        )
        #: The present configuration.
        self.config = replace(networks.with_changes(initial, changes), revision=revision)
        self._connect_hosts()
        core.hooks.hosts_changed.follow(self._change_hosts)

    def _change_hosts(self, host: Host) -> None:
        self._connect_hosts()
        self.raise_revision()
        if host.name in self.config.firewalls:
            self.put(FIREWALL, {host.name: ()})

    def _connect_hosts(self) -> None:
        """Take the network cards of the present hosts, if any was added or removed."""
        datacenter = self._inventory.datacenter
        self.added_cards: list[pb.NetworkChanges.Card] = []
        if datacenter.host_history is None or datacenter.network is None:
            return
        cards, added = (
            datacenter.network.wiring.cards,
            {h.name for h in datacenter.hosts if h.added},
        )
        self.config = with_cards(self.config, cards)
        self.added_cards = [
            pb.NetworkChanges.Card(host=each.host, nic=card.nic, to=card.to, vlans=card.vlans)
            for each in cards
            if each.host in added
            for card in each.uplinks
        ]

    @property
    def revision(self) -> int:
        """Revision of the last change of the configuration or of a port."""
        return self.config.revision

    def raise_revision(self) -> int:
        """Begin a revision for a change, within its transaction."""
        revision = self._store.raise_counter(_COUNTER)
        self.config = replace(self.config, revision=revision)
        return revision

    def put(self, kind: str, items: Mapping[str, Any]) -> None:
        """Add objects of a ``kind``, replace those of their names, or remove them: ``None``."""
        to_message = networks.KINDS[kind].to_message
        with self._store.transaction():
            revision = self.raise_revision()
            self._store.write_many(
                "INSERT INTO network_changes VALUES (?, ?, ?, ?) ON CONFLICT (kind, name) "
                "DO UPDATE SET revision = excluded.revision, object = excluded.object",
                [
                    (
                        kind,
                        name,
                        revision,
                        None if item is None else to_message(name, item).SerializeToString(),
                    )
                    for name, item in items.items()
                ],
            )
        self.config = networks.with_changes(self.config, {kind: items})
        for name in items:
            self._changed.pop((kind, name), None)
            self._changed[kind, name] = revision

    def changes_since(self, revision: int, ports: Iterable[pb.Port]) -> pb.NetworkChanges:
        """Return the changes after ``revision``, with ``ports``."""
        changes = pb.NetworkChanges(
            revision=self.revision, ports=ports, added_cards=self.added_cards
        )
        missing = takewhile(lambda row: row[1] > revision, reversed(self._changed.items()))
        for (name, key), _ in reversed([*missing]):
            item = getattr(self.config, networks.KINDS[name].field).get(key)
            networks.add_change(changes, name, key, item)
        return changes
