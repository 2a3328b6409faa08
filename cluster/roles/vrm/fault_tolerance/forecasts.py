"""Forecast of the overhead of a standby, for the present load of a guest."""

from __future__ import annotations

from dataclasses import asdict

from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.rpc.v1 import common_pb2, pairs_pb2
from fusion.availability.fault_tolerance.overhead import overhead
from fusion.availability.fault_tolerance.settings import PairSettings
from fusion.migration.goodput import goodput_bytes_s
from fusion.migration.settings import MigrationSettings
from fusion.migration.wire import Path

#: Time for an acknowledgement between two hosts of a datacenter; nominal.
ROUND_TRIP_S = 0.001


def forecast(
    planner: MigrationPlanner, vm: Vm, primary: Host, standby: Host, settings: PairSettings
) -> pairs_pb2.ProtectionForecast:
    """Return the expected overhead; checkpoints have the migration network for themselves."""
    bps = min(primary.spec.migration_bps, standby.spec.migration_bps)
    expected = overhead(
        vm.spec.memory,
        vm.spec.memory_bytes,
        settings.interval_s,
        pace=planner.write_pace(vm),
        path=Path(goodput_bytes_s(bps), MigrationSettings().compression_threads),
        round_trip_s=ROUND_TRIP_S,
    )
    fast = common_pb2.MigrationSettings(compression=common_pb2.COMPRESSION_LZ4)
    return pairs_pb2.ProtectionForecast(
        **asdict(expected),
        slowdown=expected.slowdown,
        copy_s=planner.forecast(vm, primary, standby, fast).duration_s,
    )
