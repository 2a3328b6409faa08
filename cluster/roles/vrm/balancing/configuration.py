"""Changes of the settings of clusters for balancing and power management, at runtime."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import KW_ONLY, dataclass, replace

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc import balancing
from cluster.rpc.v1 import balancing_pb2
from cluster.runtime.policies.interface import CustomPolicies
from fusion.errors import InvalidInput
from fusion.settings.balancing import interval_fault
from fusion.spec import ClusterSpec


@dataclass(eq=False)
class BalancingConfiguration:
    """Stores new settings; ``changed`` is called after each change."""

    core: Core
    custom: CustomPolicies
    _: KW_ONLY
    changed: Callable[[], None]

    def configure(
        self, cluster: ClusterSpec, values: balancing_pb2.ConfigureBalancingRequest
    ) -> ClusterSpec:
        """Give ``cluster`` the fields of ``values`` that its mask names.

        Raises ``InvalidInput``, and then changes nothing.
        """
        _check_paths(values.mask)
        merged = balancing_pb2.ConfigureBalancingRequest(
            balancing=balancing.balancing_to_message(cluster.balancing),
            power=balancing.power_to_message(cluster.power),
        )
        values.mask.MergeMessage(
            values, merged, replace_message_field=True, replace_repeated_field=True
        )
        changed = replace(
            cluster,
            balancing=balancing.balancing_from_message(merged.balancing),
            power=balancing.power_from_message(merged.power),
        )
        self._check(changed)
        with self.core.store.transaction():
            self.core.inventory.configure_cluster(changed)
            self.core.events.emit(
                Severity.INFO,
                "drs.configured",
                f"cluster {cluster.name}: settings changed ({', '.join(values.mask.paths)})",
                cluster=cluster.name,
            )
        self.changed()
        return changed

    def _check(self, cluster: ClusterSpec) -> None:
        fault = interval_fault(cluster.balancing.interval_s, self.core.interval_s)
        if fault:
            raise InvalidInput(f"balancing.interval_s: {fault}")
        self.custom.check(cluster.balancing)
        hosts = len(self.core.inventory.hosts_of(cluster.name))
        if not 1 <= cluster.power.least_hosts <= hosts:
            raise InvalidInput(
                f"power.least_hosts: cluster {cluster.name} has {hosts} hosts; must be from 1 to "
                f"{hosts}"
            )


def _check_paths(mask: FieldMask) -> None:
    if not mask.paths:
        raise InvalidInput(
            "mask: empty; specify the settings to change, for example power.automation"
        )
    descriptor = balancing_pb2.ConfigureBalancingRequest.DESCRIPTOR
    for path in mask.paths:
        known = path.startswith(("balancing.", "power.")) or path in ("balancing", "power")
        if not known or not FieldMask(paths=[path]).IsValidForDescriptor(descriptor):
            raise InvalidInput(
                f"mask: unknown setting {path!r}; use a name such as power.automation"
            )
