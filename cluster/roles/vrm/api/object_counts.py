"""Answers to ``CountObjects``: how many objects there are, and whether a name exists."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass

from cluster.roles.vrm.clones.template_log import TemplateLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.networks.refusals import configured
from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from cluster.rpc.v1 import vrm_pb2
from fusion.errors import InvalidInput
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import NetworkConfig

#: The number of objects of a kind, and a function whose result is true for a name that exists.
type _Kind = tuple[Callable[[], int], Callable[[str], object]]


@dataclass(eq=False)
class ObjectCounts:
    """Counts from indexes, at the same cost in any estate."""

    core: Core
    rules: RuleStore
    templates: TemplateLog
    switch: DistributedSwitch | None

    def __post_init__(self) -> None:
        inventory, tasks = self.core.inventory, self.core.tasks
        volumes = self.core.published.part(VolumeLog)
        guest_clusters = {each.name for each in inventory.datacenter.guest_clusters}
        services = {each.name for each in inventory.datacenter.services}
        self._kinds: dict[str, Callable[[], _Kind]] = {
            "cluster": lambda: _among(inventory.clusters),
            "host": lambda: (inventory.present_hosts.__len__, inventory.known_host),
            "vm": lambda: (inventory.vms.__len__, inventory.known_vm),
            "volume": lambda: (volumes.count, volumes.known),
            "task": lambda: (tasks.count, tasks.known),
            "template": lambda: (self.templates.__len__, self.templates.get),
            "rule": lambda: (self.rules.count, lambda name: self.rules.all(only=name)),
            "guest_cluster": lambda: _among(guest_clusters),
            "service": lambda: _among(services),
            "port": lambda: (self._switch.ports.count, self._switch.ports.get),
            "port_group": lambda: _among(self._config.port_groups.keys() - {GATEWAY}),
            "subnet": lambda: _among(self._config.subnets),
            "security_group": lambda: _among(self._config.security_groups),
            "mirror": lambda: _among(self._config.mirrors),
        }

    def count(self, query: vrm_pb2.CountObjectsQuery) -> int:
        """Return the answer. Raises ``InvalidInput``, and ``Refused`` without a needed switch."""
        kind = query.WhichOneof("kind")
        if kind is None:
            raise InvalidInput("kind: missing; specify which objects to count")
        total, find = self._kinds[kind]()
        name = getattr(query, kind)
        return int(bool(find(name))) if name else total()

    @property
    def _switch(self) -> DistributedSwitch:
        return configured(self.switch)

    @property
    def _config(self) -> NetworkConfig:
        return self._switch.configuration.config


def _among(names: Collection[str]) -> _Kind:
    return names.__len__, names.__contains__
