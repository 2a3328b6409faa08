"""Typical values that could reverse a verdict although they time no phase of an outage.

``assumptions.py`` covers those that do. A value counts only if the file leaves it out and it is
still in effect: an operator may have changed it, and older saved states have other ones.
"""

from __future__ import annotations

from collections.abc import Iterator

from fusion.availability.assumed_values import MIGRATION_SPEED_KEYS
from fusion.availability.guest_record.entries import DownCause
from fusion.availability.written_keys import written_key
from fusion.chaos.experiment.limits.question import Question
from fusion.settings.guest_defaults import guest_defaults
from fusion.settings.platforms import MEMORY_USED_KEY, default_of, default_s, defaults_of
from fusion.spec import Datacenter, HostSpec, VmSpec
from fusion.units import format_rate, parse_rate

#: Factor by which other plausible values could lengthen or shorten an operation.
_SPREAD = 2.0

#: Shortest time after which real guests give up on their disks.
_LEAST_DISK_TIMEOUT_S = 60.0

_USUAL_MIGRATION_BPS = HostSpec("", "", "", 1, 1, 0.0, 0).migration_bps


def assumed_for_orders(question: Question) -> str:
    """Return the assumed values behind the operations of a run, if they are near a time limit."""
    value_s, limit_s = question.finding.value, question.condition.bound
    if not (question.limits_orders and value_s and value_s / _SPREAD < limit_s < value_s * _SPREAD):
        return ""
    site, run = question.site, question.run
    moved = {migration.vm for migration in run.migrations}
    causes = {(outage.vm, step.cause) for outage in run.guest_outages for step in outage.steps}
    stopped = (order.vm for order in run.orders if order.command.name == "vm stop")
    causes |= {(vm, DownCause.SHUTTING_DOWN) for vm in stopped}  # that is no outage
    causes |= {
        (vm, DownCause.SHUTTING_DOWN) for vm, it in causes if it is DownCause.STOPPED_TO_MOVE
    }
    found: list[str] = []
    for spec in (vm.spec for vm in site.vms):
        usual = guest_defaults(site.platform, container=spec.container)
        if spec.name in moved and not spec.container:
            found += _of_migration(spec, site)
        if (spec.name, DownCause.SHUTTING_DOWN) in causes and spec.shutdown_s == usual.shutdown_s:
            found += _left_out(site, "vms.shutdown", spec.name, container=spec.container)
        if (spec.name, DownCause.BOOTING) in causes and spec.boot_s == usual.boot_s:
            found += _left_out(site, "vms.boot", spec.name, container=spec.container)
    return ", ".join(dict.fromkeys(found))


def assumed_disk_timeout(question: Question) -> str:
    """Return the assumed disk timeout, if a guest has waited long enough to reach a real one."""
    site = question.site
    waited = {
        outage.vm
        for outage in question.run.guest_outages
        if outage.vm in question.vms
        if sum(to_s - from_s for from_s, to_s in outage.storage_waits_in_place())
        > _LEAST_DISK_TIMEOUT_S
    }
    usual_s = guest_defaults(site.platform).disk_timeout_s
    specs = (vm.spec for vm in site.vms if vm.spec.name in waited)
    names = (spec.name for spec in specs if spec.disk_timeout_s == usual_s)
    return next((it for name in names for it in _left_out(site, "vms.disk_timeout", name)), "")


def _of_migration(spec: VmSpec, site: Datacenter) -> Iterator[str]:
    platform = site.platform
    if not defaults_of(platform):
        return
    if spec.memory.has_memory_used:
        yield from _left_out(site, MEMORY_USED_KEY, spec.name)
    hosts = [host for host in site.hosts if host.cluster == spec.cluster]
    keys = (written_key(key, host.name) for host in hosts for key in MIGRATION_SPEED_KEYS)
    is_usual = all(host.migration_bps == _USUAL_MIGRATION_BPS for host in hosts)
    if is_usual and not any(key in site.written_keys for key in keys):
        yield f"hosts.migration_network {format_rate(_USUAL_MIGRATION_BPS)}"
    settings = next(it.migration for it in site.clusters if it.name == spec.cluster)
    if settings.stream_bps == parse_rate(default_of(platform, "clusters.migration.stream")):
        yield from _left_out(site, "clusters.migration.stream", spec.cluster)
    if settings.overhead_s == default_s(platform, "clusters.migration.overhead"):
        yield from _left_out(site, "clusters.migration.overhead", spec.cluster)


def _left_out(site: Datacenter, key: str, owner: str, *, container: bool = False) -> Iterator[str]:
    """Yield ``key`` with the platform's default, unless the file states it for ``owner``."""
    section, _, rest = key.partition(".")
    if default := defaults_of(site.platform, container=container).get(key):
        keys = (f"{section}.{owner}.{it}" for it in (rest, default.unless))
        if not any(it in site.written_keys for it in keys):
            yield f"{key} {default}"
