"""Checks an experiment against its datacenter before it starts."""

from __future__ import annotations

from collections.abc import Sequence
from fnmatch import fnmatchcase

from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.tools.chaos.file.added_hosts import with_added_hosts
from cluster.tools.chaos.file.conditions import FOR_SERVICES
from cluster.tools.chaos.file.contradictions import check_contradictions
from cluster.tools.chaos.file.mistakes import TO_THE_END, without_duration
from fusion.availability.alarms import ALARMS
from fusion.availability.services.probed import probe_clients, with_probes
from fusion.base.names import some_of, suggestion
from fusion.base.periods import ROUNDING_S
from fusion.chaos.experiment.chosen_fault import why_too_short
from fusion.chaos.experiment.figures import (
    DOWNTIME,
    ERROR_BUDGET_USED,
    EXIT_CODE,
    FIGURES,
    FigureKind,
    FigureScope,
)
from fusion.chaos.experiment.links import check_links
from fusion.chaos.experiment.missing_requests import OF_LEDGERS
from fusion.chaos.experiment.recovery_times import limits_recovery
from fusion.chaos.experiment.selection import Parties, candidates, size_of
from fusion.chaos.experiment.spec import (
    DATASTORE_ACTIONS,
    GROUP_ACTIONS,
    HIBERNATE,
    MOST_SAMPLES,
    MOVE_VOLUME,
    START,
    WAKE,
    Comparison,
    Condition,
    Experiment,
    ExperimentStep,
    PlannedFault,
    Selector,
    When,
)
from fusion.chaos.faults.kinds import ENDS, PartyRole
from fusion.chaos.faults.parameters import LinkFault, key_of
from fusion.chaos.faults.validation import find_problem
from fusion.errors import NotFound
from fusion.spec import Datacenter
from fusion.units import format_duration

#: Time of a run that cannot be skipped, since a fault has its first effects then.
_NEVER_SKIPPED_S = 60.0

#: Figures that need clients, migrations, or faults of hosts.
OF_CLIENTS = (
    *("answered_share", "latency_p95_s", "longest_gap_s", "availability"),
    *("lost_entries", "lost_durable_entries", "rpo_s", "errors"),
)
OF_TRAFFIC = (
    *("traffic_answered_share", "traffic_latency_p95_s"),
    *("traffic_availability", "traffic_errors", "traffic_longest_gap_s"),
)
OF_SERVICES = (
    *("service_unmeasured_s", "service_availability", "service_error_budget_used"),
    *("service_up_share", "service_lost_s", "service_longest_outage_s", "service_degraded_s"),
)
OF_RECOVERIES = ("site_rto_s", "site_overrun_s", "starts_out_of_order")
OF_MIGRATIONS = ("migrations_moved", "migration_downtime_s", "migration_throttle_share")
OF_BALANCING = ("moves", "returns")
OF_FAILOVERS = ("rto_s", "detection_s")


def check(
    experiment: Experiment, datacenter: Datacenter, mistakes: Mistakes, checks: Sequence[str] = ()
) -> None:
    """Add to ``mistakes`` every reason why ``experiment`` with ``checks`` cannot be judged."""
    largest = with_added_hosts(datacenter, experiment)
    parties = Parties.of(largest)

    def parties_at(at_s: float) -> Parties:
        then = with_added_hosts(datacenter, experiment, at_s)
        return parties if then is largest else Parties.of(then)

    _check_times(experiment, mistakes)
    for index, fault in enumerate(experiment.faults):
        _check_fault(fault, f"faults[{index}]", experiment, parties_at(fault.at_s), mistakes)
    _check_names(experiment, mistakes)
    for index, order in enumerate(experiment.orders):
        _check_targets(order, f"orders[{index}]", experiment, parties_at(order.at_s), mistakes)
        _check_roll(order, f"orders[{index}].do", datacenter, parties_at(order.at_s), mistakes)
        known = {device.name for array in datacenter.arrays for device in array.devices}
        for name in (name for name in order.devices if name not in known):
            sentence = (
                f"no array in the scenario has a device {name!r}; specify an existing device, or "
                "a size"
            )
            mistakes.add(f"orders[{index}].device", sentence)
        for name in (name for name in order.to if name not in parties.array_of):
            there = ", ".join(parties.array_of) or "none"
            mistakes.add(f"orders[{index}].to", f"datastore {name!r} not found; available: {there}")
        if order.at_s >= experiment.duration_s:
            mistakes.add(
                f"orders[{index}].at",
                "is after the end of the experiment; use an earlier time or a longer duration",
            )
    check_contradictions(experiment.faults, parties, mistakes)
    _check_checks(checks, datacenter, mistakes)
    _Conditions(experiment, largest, checks, mistakes).check()


def _check_checks(names: Sequence[str], datacenter: Datacenter, mistakes: Mistakes) -> None:
    if names and datacenter.programs is None:
        mistakes.add(
            "checks",
            "checks need real programs, but the datacenter doesn't have any; add a program to a VM",
        )
    for index, name in enumerate(names):
        if name in names[:index]:
            mistakes.add(f"checks[{index}].name", f"{name} is used twice; rename one")


def _check_targets(
    order: ExperimentStep, place: str, experiment: Experiment, parties: Parties, mistakes: Mistakes
) -> None:
    if not order.is_command:
        _check_selector(order.targets, (order.role,), f"{place}.{order.action}", parties, mistakes)
    elif order.has_targets:
        if any(_makes(each, order.role) for each in experiment.orders if each.at_s < order.at_s):
            parties = parties.with_named(order.role, order.targets)
        key = "do" if order.targets == Selector(order.targets.names) else "targets"
        _check_selector(order.targets, (order.role,), f"{place}.{key}", parties, mistakes)


def _check_roll(
    order: ExperimentStep, place: str, datacenter: Datacenter, parties: Parties, mistakes: Mistakes
) -> None:
    clusters = [cluster.name for cluster in datacenter.clusters]
    for name in order.command.rolled_clusters:
        if name not in clusters:
            mistakes.add(place, f"cluster {name!r} not found; available: {', '.join(clusters)}")
    for pattern in order.command.rolled_hosts:
        if pattern in clusters and pattern not in parties.names[PartyRole.HOST]:
            mistakes.add(place, f"{pattern} is a cluster, not a host; use --cluster {pattern}")
        else:
            _check_selector(Selector((pattern,)), (PartyRole.HOST,), place, parties, mistakes)


def _makes(order: ExperimentStep, role: PartyRole) -> bool:
    """Return whether ``order`` creates parties of that role."""
    if not order.is_command:
        return False
    from cluster.api.orders.table import COMMANDS  # it imports all operations

    return COMMANDS[order.action].makes is role


def _check_times(experiment: Experiment, mistakes: Mistakes) -> None:
    if experiment.sample_every_s > experiment.duration_s:
        mistakes.add("look", "is longer than the duration; use a shorter interval, such as 1s")
    elif (
        exact_s := min(experiment.duration_s, _NEVER_SKIPPED_S)
    ) / experiment.sample_every_s > MOST_SAMPLES:
        least = format_duration(exact_s / MOST_SAMPLES)
        mistakes.add("look", f"too many samples for this duration; must be at least {least}")


def _check_fault(
    fault: PlannedFault, place: str, experiment: Experiment, parties: Parties, mistakes: Mistakes
) -> None:
    roles = fault.kind.spec.targets
    if why := parties.why_lacking(fault.kind):
        mistakes.add(f"{place}.kind", why)
        return
    _check_selector(fault.targets, roles, f"{place}.targets", parties, mistakes)
    if fault.peers is not None:
        _check_selector(fault.peers, roles, f"{place}.peers", parties, mistakes)
    _check_disks(fault, place, parties, mistakes)
    _check_parameters(fault, place, mistakes)
    _check_links(fault, place, parties, mistakes)
    _check_time(fault, place, experiment.duration_s, mistakes)


def _check_disks(fault: PlannedFault, place: str, parties: Parties, mistakes: Mistakes) -> None:
    try:
        targets = candidates(fault.targets, fault.kind.spec.targets, parties)
    except NotFound:  # reported by the check of the selector
        return
    try:
        parties.check_targets(fault.kind, () if fault.targets.depends_on_run else targets)
    except NotFound as problem:
        mistakes.add(f"{place}.targets", str(problem))


def _check_links(fault: PlannedFault, place: str, parties: Parties, mistakes: Mistakes) -> None:
    if not isinstance(fault.parameters, LinkFault):
        return
    try:
        targets = candidates(fault.targets, ENDS, parties)
        peers = candidates(fault.peers, ENDS, parties) if fault.peers else parties.all_of(ENDS)
    except NotFound:  # reported by the check of the selector
        return
    try:
        check_links(targets, peers, fault.parameters.planes, parties)
    except NotFound as problem:
        mistakes.add(place, f"{fault.kind} has no effect: {problem}")


def _check_time(fault: PlannedFault, place: str, duration_s: float, mistakes: Mistakes) -> None:
    if fault.at_s >= duration_s:
        mistakes.add(
            f"{place}.at",
            "is after the end of the experiment; use an earlier time or a longer duration",
        )
        return
    if why := why_too_short(
        fault.kind, fault.parameters, 0.0 if fault.to_the_end else fault.lasts_s
    ):
        mistakes.add(f"{place}.lasts", why)
    elif not fault.has_duration:
        if fault.lasts_s:
            mistakes.add(f"{place}.lasts", without_duration(fault.kind))
    elif not fault.lasts_s:
        mistakes.add(f"{place}.lasts", f"must be greater than 0; for example, 30s, or {TO_THE_END}")
    elif fault.at_s + fault.lasts_s > duration_s + ROUNDING_S:
        ends = format_duration(fault.at_s + fault.lasts_s)
        mistakes.add(
            f"{place}.lasts",
            f"the fault would be healed at {ends}, after the experiment ends; shorten it, "
            f"extend the duration, or {TO_THE_END}",
        )


def _check_parameters(fault: PlannedFault, place: str, mistakes: Mistakes) -> None:
    problem = find_problem(fault.parameters)
    if problem is None:
        return
    alone = len(problem.fields) == 1
    key = f".{key_of(problem.fields[0])}" if alone else ""
    sentence = problem.sentence(fault.kind, lambda key, value: f"{key}: {value}")
    mistakes.add(f"{place}{key}", sentence)


def _check_selector(
    selector: Selector, roles: Sequence[PartyRole], place: str, parties: Parties, mistakes: Mistakes
) -> None:
    if selector.role and selector.role not in roles:
        mistakes.add(
            f"{place}.role",
            f"this kind cannot target the role {selector.role}; use {' or '.join(roles)}",
        )
        return
    if selector.count and selector.share:
        mistakes.add(f"{place}.share", "cannot be combined with count; remove one of them")
    if selector == Selector():
        mistakes.add(place, "must not be empty; for example, {role: host, count: 1}")
        return
    try:
        found = candidates(selector, roles, parties)
    except NotFound as problem:
        mistakes.add(place, str(problem))
        return
    wanted = size_of(selector, len(found))
    if wanted > len(found):
        mistakes.add(
            f"{place}.count",
            f"{wanted} requested, but only {len(found)} match; must be at most {len(found)}",
        )


def _check_names(experiment: Experiment, mistakes: Mistakes) -> None:
    seen: set[str] = set()
    for index, fault in enumerate(experiment.faults):
        if fault.name in seen:
            mistakes.add(f"faults[{index}].name", f"{fault.name} is used twice; rename one")
        seen.add(fault.name)


class _Conditions:
    """Checks whether conditions can be evaluated."""

    def __init__(
        self,
        experiment: Experiment,
        datacenter: Datacenter,
        checks: Sequence[str],
        mistakes: Mistakes,
    ) -> None:
        self._checks = checks
        self._probes = [client.vm for client in probe_clients(datacenter)]
        self._experiment = experiment
        self._hosts = len(datacenter.hosts)
        self._vms = [planned.spec.name for planned in datacenter.vms]
        self._makes_vms = any(_makes(order, PartyRole.VM) for order in experiment.orders)
        self._guest_clusters = [each.name for each in datacenter.guest_clusters]
        self._asked = [client.vm for client in datacenter.clients]
        self._senders = [request.sender for request in datacenter.traffic.requests]
        self._services = [service.name for service in with_probes(datacenter).services]
        self._has_arrays = bool(datacenter.arrays)
        self._has_drs = any(cluster.planned for cluster in datacenter.clusters)
        self._migrates = self._has_drs or any(
            order.action
            not in (START, HIBERNATE, WAKE, MOVE_VOLUME, *GROUP_ACTIONS, *DATASTORE_ACTIONS)
            for order in experiment.orders
        )
        self._has_site_groups = bool(datacenter.site_groups)
        self._fails_over = any(order.role is PartyRole.SITE_GROUP for order in experiment.orders)
        self._has_power_of_all_hosts = all(host.power_watts for host in datacenter.hosts)
        self._mistakes = mistakes

    def check(self) -> None:
        experiment = self._experiment
        for index, hypothesis in enumerate(experiment.hypotheses):
            place = f"hypotheses[{index}]"
            self._check(hypothesis.condition, f"{place}.that", FigureKind.GAUGE)
            if hypothesis.when is When.ON_CHAOS and not self._samples_during_faults():
                self._mistakes.add(
                    f"{place}.when",
                    "no sample is taken while a fault is active; use continuous, or reduce look",
                )
        for index, condition in enumerate(experiment.aborts):
            self._check(condition, f"aborts[{index}]", FigureKind.GAUGE)
        for index, condition in enumerate(experiment.expectations):
            self._check(condition, f"expectations[{index}]", FigureKind.OUTCOME)
        for index, condition in enumerate(experiment.live_expectations):
            self._check(condition, f"live_expectations[{index}]", FigureKind.OUTCOME)

    def _check(self, condition: Condition, place: str, kind: FigureKind) -> None:
        for problem in (
            self._of_kind(condition, kind),
            self._of_pattern(condition),
            self._measurable(condition),
            self._attainable(condition),
        ):
            if problem:
                self._mistakes.add(place, f"{condition.figure}{problem}")
                return

    def _of_kind(self, condition: Condition, kind: FigureKind) -> str:
        if FIGURES[condition.figure].has_kind(kind):
            return ""
        fit = ", ".join(figure.name for figure in FIGURES.values() if figure.has_kind(kind))
        if kind is FigureKind.GAUGE:
            return (
                f" only has a value at the end; use it in an expectation. Hypotheses accept {fit}"
            )
        return (
            " is measured repeatedly during the run; use it in a hypothesis, as in hypotheses: "
            f"[{{that: CONDITION, when: continuous}}] (or when: end). Expectations accept {fit}"
        )

    def _of_pattern(self, condition: Condition) -> str:
        pattern = condition.pattern
        if condition.figure == EXIT_CODE and pattern not in self._checks:
            hint = (
                did_you_mean(pattern, self._checks, "available") if self._checks else "add checks"
            )
            return f" needs the name of a check, as in '{EXIT_CODE} of NAME == 1'; {hint}"
        if not pattern:
            return ""
        if condition.figure == DOWNTIME:
            return self._of_service_or_vm(pattern)
        match FIGURES[condition.figure].by:
            case None:
                return (
                    self._as_service(condition) or f" isn't measured per VM; remove 'of {pattern}'"
                )
            case FigureScope.VM if condition.figure in OF_CLIENTS and any(
                fnmatchcase(name, pattern) for name in (*self._guest_clusters, *self._probes)
            ):
                return ""
            case FigureScope.VM if not any(fnmatchcase(vm, pattern) for vm in self._vms):
                probes = bool(self._probes) and condition.figure in OF_CLIENTS
                return self._as_service(condition) or (
                    f" of {pattern}: VM{' or probe' * probes} not found in the datacenter; "
                    f"{self._meant_vms(pattern)}"
                )
            case FigureScope.ALARM if not any(fnmatchcase(kind, pattern) for kind in ALARMS):
                hint = did_you_mean(pattern, list(ALARMS), "available")
                return f" of {pattern}: alarm not found; {hint}"
            case FigureScope.SERVICE if self._services and not any(
                fnmatchcase(name, pattern) for name in self._services
            ):
                hint = did_you_mean(pattern, self._services, "available")
                of_vms = [key for key, each in FOR_SERVICES.items() if each == condition.figure]
                if of_vms and any(fnmatchcase(vm, pattern) for vm in self._vms):
                    figure = of_vms[0] if FIGURES[of_vms[0]].by else "longest_gap_s"
                    hint += f" (for VMs, use {figure} of {pattern})"
                return f" of {pattern}: service not found; {hint}"
        return ""

    def _of_service_or_vm(self, pattern: str) -> str:
        names = [*self._services, *self._vms]
        if any(fnmatchcase(name, pattern) for name in names):
            return ""
        hint = suggestion(pattern, self._services, self._meant_vms(pattern))
        return f" of {pattern}: service or VM not found; {hint}"

    def _as_service(self, condition: Condition) -> str:
        """Return the correction of a figure of VMs whose pattern names a service, if it does."""
        pattern = condition.pattern
        if not any(fnmatchcase(name, pattern) for name in self._services):
            return ""
        if meant := FOR_SERVICES.get(condition.figure):
            return f" of {pattern}: that is a service; use {meant} of {pattern}"
        fix = "specify its VMs, or " if FIGURES[condition.figure].by else ""
        return f" isn't measured per service; {fix}remove 'of {pattern}'"

    def _meant_vms(self, pattern: str) -> str:
        if sum(vm.startswith(pattern) for vm in self._vms) > 1:
            return f"did you mean {pattern}*?"
        return suggestion(pattern, self._vms, f"available: {some_of(self._vms) or 'none'}")

    def _measurable(self, condition: Condition) -> str:
        """Return the reason why ``condition`` can never be evaluated; empty if it can.

        Each figure is measured on one thing: requests, a part of the datacenter, or something that
        happens in the experiment.
        """
        return (
            self._missing_requests(condition)
            or self._missing_in_datacenter(condition.figure)
            or self._missing_in_experiment(condition)
        )

    def _missing_requests(self, condition: Condition) -> str:
        figure = condition.figure
        pattern = condition.pattern or "*"
        asked = self._asked if figure in OF_LEDGERS else [*self._asked, *self._probes]
        if figure in OF_CLIENTS and not any(fnmatchcase(vm, pattern) for vm in asked):
            named = next((vm for vm in self._vms if fnmatchcase(vm, pattern)), "NAME")
            example = f"[{{vms: {named if condition.pattern else 'all'}, every: 1s}}]"
            return (
                f" is measured by clients, but no VM matching {pattern} has any; add clients: "
                f"{example}"
            )
        if figure in OF_TRAFFIC and not any(fnmatchcase(vm, pattern) for vm in self._senders):
            return (
                f" needs requests between VMs, but no VM matching {pattern} sends any; add traffic"
            )
        return ""

    def _missing_in_datacenter(self, figure: str) -> str:
        if figure in OF_SERVICES and not self._services:
            return " measures services, but the datacenter doesn't have any; add services"
        if figure == "copy_age_s" and not self._has_site_groups:
            return " measures copies at another site, but there are none; add site_groups"
        if figure in OF_BALANCING and not self._has_drs:
            return " measures load balancing (DRS), but no cluster uses it; add drs to a cluster"
        if figure == "energy_kwh" and not self._has_power_of_all_hosts:
            return " needs every host's power consumption; add the power key to all hosts"
        if figure == "datastore_used_share" and not self._has_arrays:
            return " measures datastores, but there are no arrays; add storage"
        return ""

    def _missing_in_experiment(self, condition: Condition) -> str:
        figure = condition.figure
        if figure in OF_MIGRATIONS and not self._migrates:
            return " needs migrations, but there are none; add orders"
        if figure == "orders_s" and not self._experiment.orders:
            return " measures operations, but there are none; add orders"
        if figure in OF_RECOVERIES and not self._fails_over:
            return " needs a site failover, but there is none; add fail_over to orders"
        if figure in OF_FAILOVERS and not (limits_recovery(condition) or self._loses_hosts()):
            return " needs failovers, but no fault affects a host or its links; remove it"
        if figure == "alarm_s" and not self._faults():
            return " needs a fault, but there is none; remove it"
        return ""

    def _attainable(self, condition: Condition) -> str:
        """Return the reason why ``condition`` can never hold; empty if it can."""
        comparison, bound = condition.comparison, condition.bound
        if comparison is Comparison.BELOW and bound <= 0:
            return " is never below 0; use = 0"
        share = FIGURES[condition.figure].unit == "share" and condition.figure != ERROR_BUDGET_USED
        if comparison is Comparison.ABOVE and share and bound >= 1:
            return " is never above 100 %; use = 100%"
        match condition.figure:
            case "hosts_normal" | "hosts_faulty" | "hosts_on":
                most, of = self._hosts, "hosts"
            case "vms_running" | "vms_waiting" | "vms_hibernated" if not self._makes_vms:
                pattern = condition.pattern or "*"
                most, of = sum(fnmatchcase(vm, pattern) for vm in self._vms), "VMs"
            case _:
                return ""
        if comparison is Comparison.ABOVE and bound == most:
            return f" is never above {most}: there are {most} {of}; use = {most}"
        if comparison in (Comparison.AT_MOST, Comparison.BELOW) or bound <= most:
            return ""
        return f" never reaches {bound:g}: there are {most} {of}; use at most {most}"

    def _samples_during_faults(self) -> bool:
        """Return whether at least one measurement is sure to fall within a fault. A measurement at
        the beginning of a fault precedes it, one at its end is within.
        """
        sample_every_s = self._experiment.sample_every_s
        return self._experiment.random_faults or any(
            (fault.at_s + fault.lasts_s) // sample_every_s > fault.at_s // sample_every_s
            for fault in self._experiment.faults
        )

    def _faults(self) -> bool:
        return bool(self._experiment.faults) or self._experiment.random_faults

    def _loses_hosts(self) -> bool:
        return self._experiment.random_faults or any(
            PartyRole.HOST in fault.kind.spec.targets for fault in self._experiment.faults
        )
