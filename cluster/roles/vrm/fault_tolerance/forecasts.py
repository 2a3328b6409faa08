"""Forecast of the overhead of a standby, for the present load of a guest."""

from __future__ import annotations

from dataclasses import asdict

from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.rpc.v1 import pairs_pb2
from fusion.availability.fault_tolerance.overhead import overhead
from fusion.migration.forecast import path_of
from fusion.settings.fault_tolerance import PairSettings
from fusion.settings.migration import Compression, MigrationSettings

#: Time for an acknowledgement between two hosts of a datacenter; nominal.
ROUND_TRIP_S = 0.001


def forecast(
    planner: MigrationPlanner, vm: Vm, primary: Host, standby: Host, settings: PairSettings
) -> pairs_pb2.ProtectionForecast:
    """Return the expected overhead; checkpoints have the migration network for themselves."""
    forecasts, fast = planner.forecasts, MigrationSettings(Compression.LZ4)
    here, there = forecasts.endpoint(primary), forecasts.endpoint(standby)
    expected = overhead(
        vm.spec.memory,
        vm.spec.memory_bytes,
        settings.interval_s,
        pace=forecasts.write_pace(vm),
        path=path_of(fast, min(here.bytes_s, there.bytes_s), here.cores),
        round_trip_s=ROUND_TRIP_S,
    )
    return pairs_pb2.ProtectionForecast(
        **asdict(expected),
        slowdown=expected.slowdown,
        copy_s=forecasts.of(vm, primary, standby, fast).duration_s,
    )
