"""Assumptions of a forecast, as sentences that go with every result."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from cluster.tools.survey.analysis.assumed_parts import has_only_default_rack
from cluster.tools.survey.analysis.failures import has_disk_losses
from cluster.tools.survey.analysis.harm import OPERATOR_S
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.costs.rates import THE_FILE
from cluster.tools.survey.costs.sources import FailureRate
from cluster.tools.survey.yearly.omissions import shrinking_clusters
from fusion.availability.timers import timers_of
from fusion.base.names import capitalised, format_names, some_of
from fusion.chaos.experiment.formatting import format_count
from fusion.chaos.faults.racks import outside_racks
from fusion.chaos.faults.uplinks import physical_switches_of
from fusion.networks.gateway import top_switches
from fusion.policy.balancing.estimates import sampled_every_s
from fusion.policy.planned_pools import pools_at_launch
from fusion.settings.services import vms_of
from fusion.settings.unknowns import UnknownKind
from fusion.spec import Datacenter
from fusion.storage.pool_notes import pool_notes
from fusion.storage.pool_outages import outages_of
from fusion.units import format_duration
from fusion.unknowns.questions import unknowns_of_failures
from fusion.unknowns.sentences import unknown_sentences

#: Number of rates that a sentence names.
_NAMED = 4

#: Time between two samples of DRS above which the instant of a failure matters for its downtime.
_RARE_SAMPLES_S = 60.0

#: The failures that a quick survey leaves out.
NOT_TRIED = (
    "Not tested: hangs, site-wide power cuts, link faults, single-VM faults, full datastores, "
    "loss of the VRM, and two failures at once. A full survey (without --quick) tests them, for "
    "one or two designs at a time."
)


def assumptions_of(
    datacenter: Datacenter,
    basis: Basis,
    rates: Sequence[FailureRate],
    facts: Sequence[str],
    *,
    operator: bool = False,
) -> tuple[str, ...]:
    """Return the period of the forecast, and what it takes for granted, also of an ``operator``
    if some service can depend on one. ``facts`` are those of ``unknown_facts``.
    """
    return (
        "Downtime is for an average year, starting from the initial VM placement. Its range is a "
        "90 % confidence interval that reflects the uncertainty in the failure rates.",
        f"The {timers_of(datacenter)}.",
        *_hosts_that_stay_on(datacenter),
        *facts,
        *_storage(datacenter),
        *_services(datacenter, basis),
        *_rates(rates),
        *([_operator(rates)] if operator else []),
        *_single_parts(datacenter),
        *_switches(datacenter),
        *_rare_samples(datacenter),
        "Not counted: three failures at once, planned work, bugs in the services' software, and "
        "loss of a site.",
    )


def assumptions_of_deaths(datacenter: Datacenter, facts: Sequence[str]) -> tuple[str, ...]:
    """Return what a quick survey takes for granted, and what it leaves out."""
    return (
        f"The {timers_of(datacenter)}.",
        *_hosts_that_stay_on(datacenter),
        *facts,
        *_storage(datacenter),
        *_single_parts(datacenter),
        *_switches(datacenter),
        *_rare_samples(datacenter),
        NOT_TRIED,
    )


def assumption_of_bound(extra_s: float) -> str:
    """Return what the bound of untried pairs takes for granted."""
    extra = format_duration(60.0 * math.ceil(extra_s / 60.0))
    return (
        "The upper limit for untested pairs uses the same rates. It assumes that each pair stops "
        f"all services that depend on its clusters until one part is back, plus {extra} for "
        "restarts and an operator, and that no volumes are lost."
    )


def unknown_facts(
    datacenter: Datacenter, *, is_quick: bool, lacked_room: bool = False
) -> tuple[str, ...]:
    """Return a sentence on each fact that the file lacks. Every part fails in a survey."""
    unknowns = unknowns_of_failures(datacenter, with_links=not is_quick, lacked_room=lacked_room)
    return tuple(map(_sentence, unknown_sentences(unknowns)))


def _sentence(clause: str) -> str:
    return f"{capitalised(clause)}."


def _storage(datacenter: Datacenter) -> Iterator[str]:
    yield from map(_sentence, pool_notes(datacenter.arrays))
    pools = pools_at_launch(datacenter)
    for name, pool in pools.items():
        if pool.missing:
            yield (
                f"Datastore {name} is missing {format_names(pool.missing, _NAMED)} from the start."
            )
    if down := sorted(outages_of(pools)):
        yield f"Not evaluated because of blocked or lost volumes: {format_names(down, _NAMED)}."
    if datacenter.pools and not has_disk_losses(datacenter):
        yield (
            "Hosts are assumed to come back with their data. Disk loss, which can destroy volumes "
            "permanently, is tested only if the file's failure_rates includes disk_loss."
        )


def _services(datacenter: Datacenter, basis: Basis) -> Iterator[str]:
    if basis is not Basis.FILE:
        each = "running VM" if basis is Basis.VMS else "group of VMs with clients"
        objective = 100.0 * datacenter.services[0].objective
        yield (
            f"The file doesn't define any services, so each {each} counts as one, with an "
            f"objective of {objective:.10g} %."
        )
    served = set(vms_of(datacenter.services))
    if others := sum(vm.lasting and vm.spec.name not in served for vm in datacenter.vms):
        yield f"Not evaluated: {format_count(others, 'running VM')} outside any service."


def _operator(rates: Sequence[FailureRate]) -> str:
    guests = (
        f", and typically {format_duration(float(round(rate.repair_s)))} to reboot a faulty guest"
        for rate in rates
        if rate.failure == "VM hangs" and rate.source
    )
    return (
        f"An operator is assumed to need {format_duration(OPERATOR_S)} after a repair to start "
        f"the VMs that stay off{next(guests, '')}. This counts as downtime, and because it isn't "
        "guaranteed, an objective that depends on it never counts as met."
    )


def _rates(rates: Sequence[FailureRate]) -> Iterator[str]:
    defaults = "published rates and assumptions"
    if own := [f"'{rate.failure}'" for rate in rates if rate.source == THE_FILE]:
        others = f"; the others are {defaults}" if len(own) < len(rates) else ""
        names = format_names(own, _NAMED)
        yield f"Rates and repair times for {names} come from the file{others}."
    elif rates:
        yield (
            f"Rates and repair times are {defaults}; set failure_rates in the file to override "
            "them."
        )


def _hosts_that_stay_on(datacenter: Datacenter) -> Iterator[str]:
    for cluster in shrinking_clusters(datacenter):
        boot_s = max(host.boot_s for host in datacenter.hosts if host.cluster == cluster)
        longer = f", which takes up to {format_duration(boot_s)}" if boot_s else ""
        yield (
            f"The survey assumes that no more hosts in cluster {cluster} go on standby. Once DPM "
            "has powered off spare hosts, VMs share fewer hosts, and restarts may have to wait "
            f"for a host to boot{longer}; survey again with --now at that point."
        )


def _rare_samples(datacenter: Datacenter) -> Iterator[str]:
    for cluster in datacenter.clusters:
        every_s = sampled_every_s(cluster, datacenter.heartbeat_interval_s)
        if cluster.planned and every_s > _RARE_SAMPLES_S:
            yield (
                f"In cluster {cluster.name}, a VM that doesn't fit waits up to "
                f"{format_duration(every_s)} for DRS to start; the survey assumes half of that."
            )


def _single_parts(datacenter: Datacenter) -> Iterator[str]:
    """Yield the parts that everything stands on. A file that is silent about them has one each."""
    stated = {each.kind for each in datacenter.unknowns}
    if has_only_default_rack(datacenter) and UnknownKind.RACK not in stated:
        yield (
            "All hosts are assumed to be in one rack because the file doesn't specify a second one."
        )
    if outside := [it.name for it in datacenter.arrays if not (it.on_hosts or it.racks)]:
        yield _sentence(outside_racks(outside))
    has_one_array = len(datacenter.arrays) == 1 and not datacenter.pools
    if has_one_array and not datacenter.arrays[0].standby and UnknownKind.ARRAY not in stated:
        yield (
            "All volumes are assumed to be on one array without a standby because the file "
            "doesn't specify a second one."
        )
    if datacenter.hosts_per_actor > 1:
        yield (
            f"Up to {datacenter.hosts_per_actor} hosts share a process, so they hang and are "
            "isolated together; lower hosts_per_process to separate them."
        )


def _switches(datacenter: Datacenter) -> Iterator[str]:
    """Yield the physical switches, which the result names although the file may not."""
    if datacenter.network is None:
        return
    first, *others = physical_switches_of(datacenter)
    top = top_switches(datacenter.network.wiring)
    racks = list(dict.fromkeys(host.rack for host in datacenter.hosts))
    if len(top) == 1:
        yield f"All users are assumed to connect through switch {top[0]}, which is not redundant."
    else:
        yield f"Users, arrays and the VRM are assumed to be connected to each of {some_of(top)}."
    if racks == (others or [first]):
        joined = f", and switch {first} connects them" if others else ""
        yield (
            f"Each rack is assumed to have one switch, named after the rack{joined}; set "
            "networks.physical_switches in the file to change that."
        )
