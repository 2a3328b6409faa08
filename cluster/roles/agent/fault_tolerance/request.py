"""Request of the VRM to the primary of a pair."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.migration.request import MigrationRequest
from cluster.roles.agent.vms.starter import parse_vm_number, parse_vm_spec
from cluster.rpc.convert import migration_from_message, pair_from_message
from cluster.rpc.v1 import agent_pb2 as pb
from fusion.availability.fault_tolerance.primary import Epochs
from fusion.errors import InvalidInput
from fusion.settings.fault_tolerance import PairSettings, pair_violations
from fusion.settings.migration import MigrationSettings
from fusion.vms.rules import check


@dataclass(frozen=True, slots=True)
class ProtectionRequest:
    """Pair of a VM, whose first copy is made as in a migration ``copying``."""

    pair: str
    epochs: Epochs
    settings: PairSettings
    copying: MigrationRequest

    @staticmethod
    def of(message: pb.ProtectVmRequest) -> ProtectionRequest:
        """Return the content of ``message``. Raises ``InvalidInput`` if it is invalid."""
        domain, command = message.domain, message.command
        epochs = Epochs(
            domain.epoch, message.epoch_paired, message.epoch_alone, message.epoch_taken
        )
        settings = pair_from_message(message.settings)
        check(domain.vm, pair_violations(settings))
        if not message.pair:
            raise InvalidInput("pair: empty; each pair needs a unique ID")
        if command.host == message.standby:
            raise InvalidInput(
                f"VM {domain.vm} is on host {command.host}; its standby must be on a different host"
            )
        if not 0 < epochs.before < epochs.paired < epochs.alone < epochs.taken:
            raise InvalidInput(f"VM {domain.vm}: a pair's epochs must increase, but got {epochs}")
        copying = MigrationRequest(
            migration=message.pair,
            vm=parse_vm_number(domain.vm),
            seed=domain.seed,
            spec=parse_vm_spec(domain.vm, domain.spec),
            host=command.host,
            incarnation=command.incarnation,
            epoch=epochs.paired,
            destination=message.standby,
            destination_incarnation=message.standby_incarnation,
            destination_epoch=epochs.taken,
            rollback_epoch=epochs.alone,
            settings=migration_from_message(message.copying, MigrationSettings()),
        )
        return ProtectionRequest(message.pair, epochs, settings, copying)
