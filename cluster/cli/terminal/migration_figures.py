"""Progress, result and forecast of migrations, as text."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.rpc.migration_results import result_of
from cluster.rpc.v1 import agent_pb2 as agent
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.migration.bottlenecks import PHRASES
from fusion.migration.result import timing_phrase, transfer_phrases
from fusion.units import format_count, format_duration, format_rate, format_size


def progress_phrase(progress: agent.MigrationProgress) -> str:
    """Return the memory left, the rate at which it is sent, and that at which the guest writes."""
    if progress.phase == agent.MIGRATION_PHASE_HAND_OVER:
        return "handover: the guest is paused"
    if progress.disk_bytes and not progress.round:
        return f"local volumes: {format_size(progress.disk_bytes)} sent"
    if not progress.round:
        return "preparing: no pages sent yet"
    end = f", {format_duration(progress.left_s)} to go" if progress.left_s >= 0 else ""
    phrase = (
        f"round {progress.round}{end}: {format_size(progress.remaining_bytes)} at "
        f"{format_size(progress.rate_bytes_s)}/s, dirty {format_size(progress.dirty_bytes_s)}/s"
    )
    if progress.throttle_share > 0:
        phrase += f", throttled by {percent(progress.throttle_share)}"
    return phrase


def result_lines(migration: vrm.MigrationRecord) -> list[str]:
    """Return the result of a migration that moved its VM."""
    vm = migration.vm_name or migration.vm
    moved = f"{vm}: moved from {migration.source} to {migration.destination}"
    result = result_of(migration.progress, migration.settings)
    if result is None:
        return [moved, f"  no statistics: {migration.source} did not report any"]
    return [
        f"{moved} {timing_phrase(result.duration_s, result.downtime_s)}",
        f"  {', '.join(transfer_phrases(result))}",
    ]


def forecast_lines(migration: vrm.MigrationRecord) -> list[str]:
    """Return the forecast that the VRM made when the migration started, if it has started."""
    if not migration.HasField("forecast"):
        return []
    forecast = migration.forecast
    phrases = [
        format_duration(forecast.duration_s),
        f"{format_duration(forecast.downtime_s)} of downtime",
        format_count(forecast.rounds, "round"),
        f"{format_size(forecast.wire_bytes)} sent",
    ]
    if forecast.throttle_share:
        phrases.append(f"guest slowed down by up to {percent(forecast.throttle_share)}")
    return [f"  forecast: {', '.join(phrases)}"]


def percent(share: float | None) -> str:
    return "unknown" if share is None else f"{100 * share:.0f} %"


def forecast_sentence(forecast: Row) -> str:
    if not forecast["rounds"]:
        downtime = format_duration(forecast["downtime_s"])
        return f"The container would restart on its new host, with {downtime} of downtime."
    size, network = format_size(forecast["raw_bytes"]), format_size(forecast["wire_bytes"])
    sentence = (
        f"It would take {format_duration(forecast['duration_s'])} and {forecast['rounds']} "
        f"rounds, transfer {size} of memory ({network} on the wire), and pause the guest for "
        f"{format_duration(forecast['downtime_s'])}."
    )
    if forecast["memory_bytes"]:
        used, whole = format_size(forecast["used_bytes"]), format_size(forecast["memory_bytes"])
        own = "from memory_used; write rates from " if forecast["has_memory_used"] else ""
        sentence = f"{used} of {whole} in use ({own}profile {forecast['profile']}). {sentence}"
    if forecast["disk_bytes"]:
        sentence += (
            f" That includes the time to copy {format_size(forecast['disk_bytes'])} of local "
            "volumes."
        )
    if forecast["throttle_share"]:
        sentence += (
            f" The guest would be slowed down by up to {percent(forecast['throttle_share'])}."
        )
    if forecast["bottleneck"] in PHRASES:
        sentence += f" The bottleneck is {PHRASES[forecast['bottleneck']]}."
    if forecast["converges"]:
        return sentence
    return sentence + " It would not converge: pages are written faster than they can be sent."


def settings_phrase(settings: Row) -> str:
    """Return migration settings in a few words."""
    compression, threads = settings["compression"], settings["compression_threads"]
    packed = "uncompressed" if compression == "none" else f"{compression} on {threads} threads"
    stream = f", at most {format_rate(settings['stream_bps'])}" if settings["stream_bps"] else ""
    overhead = (
        f", {format_duration(settings['overhead_s'])} overhead" if settings["overhead_s"] else ""
    )
    return (
        f"{packed}, {format_duration(settings['downtime_s'])} downtime, "
        f"{settings['rounds']} rounds, {settings['no_convergence']}"
        f"{stream}{overhead}"
    )
