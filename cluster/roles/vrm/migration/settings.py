"""Settings of a single migration, which default to those of its cluster."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.rpc import convert
from cluster.rpc.enumerations import COMPRESSION_OF, NO_CONVERGENCE_OF
from cluster.rpc.v1 import common_pb2
from fusion.errors import InvalidInput
from fusion.policy.migration_checks import settings_fault
from fusion.settings.migration import MigrationSettings


def settings_of(
    message: common_pb2.MigrationSettings, cluster: MigrationSettings
) -> MigrationSettings:
    """Return the settings in ``message``, completed by those of the ``cluster``.

    Raises ``InvalidInput``, naming the setting, if one can never work.
    """
    _check_choice("compression", message.compression, COMPRESSION_OF)
    _check_choice("no_convergence", message.no_convergence, NO_CONVERGENCE_OF)
    for name in ("per_host", "per_cluster"):
        if message.HasField(name):
            raise InvalidInput(
                f"settings.{name}: the number of concurrent migrations is set per cluster, not "
                "per migration; remove it"
            )
    settings = convert.migration_from_message(message, cluster)
    fault = settings_fault(settings)
    if fault:
        raise InvalidInput(f"settings: {fault}")
    return settings


def _check_choice(name: str, number: int, known: Mapping[Any, str]) -> None:
    """Raise ``InvalidInput`` for a choice of a newer version; zero stands for none."""
    if number and number not in known:
        raise InvalidInput(
            f"settings.{name}: invalid choice {number}; choose from: {', '.join(known.values())}"
        )


def use_copy(settings: common_pb2.MigrationSettings, vm: Vm, destination: Host | None) -> None:
    """Have a migration send no disks if its ``destination`` has a copy of them."""
    if destination is not None and destination.name in vm.disk_copies:
        settings.to_copy, settings.with_disks = True, False
