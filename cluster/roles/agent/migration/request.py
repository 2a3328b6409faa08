"""Request of the VRM to the source of a migration."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.vms.starter import parse_vm_number, parse_vm_spec
from cluster.rpc.convert import migration_from_message
from cluster.rpc.v1 import agent_pb2 as pb
from fusion.errors import InvalidInput
from fusion.settings.migration import MigrationSettings
from fusion.spec import VmSpec


@dataclass(frozen=True, slots=True)
class MigrationRequest:
    """Migration of the VM that ``host`` has at ``epoch``.

    After the hand-over, ``destination`` owns it at ``destination_epoch``. If the outcome is
    unknown, ``host`` reclaims it at ``rollback_epoch``.
    """

    migration: str
    vm: int
    seed: int
    spec: VmSpec
    host: str
    incarnation: int
    epoch: int
    destination: str
    destination_incarnation: int
    destination_epoch: int
    rollback_epoch: int
    settings: MigrationSettings
    to_copy: bool = False  # the destination has the local volumes already

    @staticmethod
    def of(message: pb.MigrateVmRequest) -> MigrationRequest:
        """Return the content of ``message``. Raises ``InvalidInput`` if it is invalid."""
        vm, domain, command = message.vm, message.domain, message.command
        settings = migration_from_message(message.settings, MigrationSettings())
        epochs = (domain.epoch, message.epoch_there, message.epoch_back)
        if not message.migration:
            raise InvalidInput("migration: empty; each migration needs a unique ID")
        if command.host == message.destination:
            raise InvalidInput(f"VM {vm} is already on host {command.host}; choose another host")
        if domain.vm != vm or not 0 < epochs[0] < epochs[1] < epochs[2]:
            raise InvalidInput(
                f"VM {vm}: the source, destination and rollback epochs are {epochs[0]}, "
                f"{epochs[1]} and {epochs[2]}; each must be higher than the one before"
            )
        if settings.compression_threads < 1 or not settings.downtime_s > 0:
            raise InvalidInput(
                f"VM {vm}: got {settings.compression_threads} threads and a downtime target of "
                f"{settings.downtime_s:g} s; threads must be at least 1, and the target above 0"
            )
        return MigrationRequest(
            migration=message.migration,
            vm=parse_vm_number(vm),
            seed=domain.seed,
            spec=parse_vm_spec(vm, domain.spec),
            host=command.host,
            incarnation=command.incarnation,
            epoch=domain.epoch,
            destination=message.destination,
            destination_incarnation=message.destination_incarnation,
            destination_epoch=message.epoch_there,
            rollback_epoch=message.epoch_back,
            settings=settings,
            to_copy=message.settings.to_copy,
        )
