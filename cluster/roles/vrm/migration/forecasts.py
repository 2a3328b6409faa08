"""Forecasts of migrations, for the present loads of guests and beside all open migrations."""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence
from dataclasses import asdict, replace
from itertools import islice

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.history import UNDER_WAY
from cluster.roles.vrm.inventory.migration_log import Migration
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.rpc import convert
from cluster.rpc.v1 import common_pb2, vrm_pb2
from fusion.migration.contention import Ending, Transfer, endings
from fusion.migration.endpoints import Endpoint
from fusion.migration.forecast import Guest
from fusion.settings.migration import MigrationSettings
from fusion.storage.local_volumes import local_bytes

#: Migrations that start within that time were requested together.
TOGETHER_S = 1.0


class MigrationForecasts:
    """Gives ``fusion.migration.contention`` what the inventory has."""

    def __init__(self, core: Core) -> None:
        self._inventory = core.inventory
        self._migrations = core.migrations
        self._clock = core.clock

    def of(
        self, vm: Vm, source: Host, destination: Host, settings: MigrationSettings
    ) -> vrm_pb2.MigrationForecast:
        """Return the forecast of a migration that would start now."""
        guest = self.guest(vm)
        if destination.name in vm.disk_copies:
            guest = guest._replace(disk_bytes=0)
        own = Transfer(guest, settings, self.endpoint(source), self.endpoint(destination))
        return self._beside_others([own], [vm])[0]

    def update_recent(self, latest: Migration) -> None:
        """Repeat the forecasts of migrations that have just started and share a host with the
        ``latest``.

        Requests that an operator gives together arrive one by one, so the first forecasts were made
        without the later ones.
        """
        recent = [
            each
            for each in self._migrations.under_way()
            if (each.source is latest.source or each.destination is latest.destination)
            and latest.started_s - TOGETHER_S <= each.started_s < latest.queued_s
        ]
        own = [self._whole(each) for each in recent]
        forecasts = self._beside_others(own, [each.vm for each in recent])
        for each, forecast in zip(recent, forecasts, strict=True):
            self._migrations.update_forecast(each, forecast)

    def settings(self, vm: Vm, complete: common_pb2.MigrationSettings) -> MigrationSettings:
        """Return the settings of a migration, with the present slots of its cluster."""
        cluster = self._inventory.cluster(vm.spec.cluster).migration
        own = convert.migration_from_message(complete, MigrationSettings())
        return replace(own, per_host=cluster.per_host, per_cluster=cluster.per_cluster)

    def endpoint(self, host: Host) -> Endpoint:
        return Endpoint.of(host.spec, has_switch=self._inventory.datacenter.network is not None)

    def guest(self, vm: Vm) -> Guest:
        return Guest.of(vm.spec, self.write_pace(vm), vm.hog_bytes_s, local_bytes(vm.spec))

    def write_pace(self, vm: Vm) -> float:
        """Return the share of its full write rates that the guest reaches; see ``GuestMemory``."""
        usage = self._inventory.usage.vms
        demand_mhz = float(usage.cpu_demand_mhz[vm.number])
        if demand_mhz <= 0:
            return vm.spec.memory.pace(0.0)
        got = min(float(usage.cpu_used_mhz[vm.number]) / demand_mhz, 1.0)
        return vm.spec.memory.pace(min(demand_mhz / vm.spec.cpu_mhz, 1.0)) * got

    def _beside_others(
        self, own: Sequence[Transfer], vms: Collection[Vm]
    ) -> list[vrm_pb2.MigrationForecast]:
        """Return the forecasts of the transfers of ``vms``, which start now."""
        sources, destinations = {it.source.name for it in own}, {it.destination.name for it in own}
        others = [
            each
            for each in self._migrations.open()
            if each.source.name in sources or name_of(each.destination) in destinations
            if each.vm not in vms and not each.vm.deleted
        ]
        under_way = [*own, *(self._rest(each) for each in others if each.outcome == UNDER_WAY)]
        waiting = [self._whole(each) for each in others if each.outcome != UNDER_WAY]
        ends = (it for it in endings(under_way + waiting, len(under_way)) if it.place < len(own))
        return [_message(own[end.place], end) for end in sorted(islice(ends, len(own)))]

    def _whole(self, migration: Migration) -> Transfer:
        """Return ``migration`` as a transfer that has not begun."""
        vm, host = migration.vm, migration.destination
        there = self.endpoint(host) if host else Endpoint(migration.id, math.inf, math.inf)
        settings = self.settings(vm, migration.settings)
        guest = self.guest(vm)
        if migration.settings.to_copy:
            guest = guest._replace(disk_bytes=0)
        return Transfer(guest, settings, self.endpoint(migration.source), there)

    def _rest(self, migration: Migration) -> Transfer:
        """Return the part of ``migration`` that is still to be done."""
        whole, sent_bytes = self._whole(migration), migration.progress.wire_bytes
        if sent_bytes:
            return whole._replace(left_bytes=max(migration.forecast.wire_bytes - sent_bytes, 0))
        left_s = max(migration.started_s + whole.settings.overhead_s - self._clock.now(), 0.0)
        disk_bytes = max(whole.guest.disk_bytes - migration.progress.disk_bytes, 0)
        return whole._replace(
            guest=whole.guest._replace(disk_bytes=disk_bytes),
            settings=replace(whole.settings, overhead_s=left_s),
        )


def _message(transfer: Transfer, end: Ending) -> vrm_pb2.MigrationForecast:
    return vrm_pb2.MigrationForecast(
        **asdict(end.forecast),
        bottleneck="" if transfer.guest.restart_s else end.bottleneck,
        disk_bytes=transfer.guest.disk_bytes,
        memory_bytes=transfer.guest.memory_bytes,
        used_bytes=transfer.once.raw_bytes - transfer.once.zero_bytes,
        profile=transfer.guest.memory.profile,
        has_memory_used=transfer.guest.memory.has_memory_used,
    )
