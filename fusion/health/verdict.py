"""Health of a datacenter at one instant."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, StrEnum, auto

from fusion.health.accounts.open_outages import open_outages
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.words import format_wait
from fusion.health.recent_outages import EndedOutage, RecentOutages, totals_by_service
from fusion.health.troubles import HostTrouble, ProgramTroubles
from fusion.units import format_count

#: Levels of alarms, the most urgent first.
ALARM_LEVELS = ("critical", "major", "minor", "warning")

#: Summary of a datacenter without a problem.
ALL_IS_WELL = "All is well"

#: Time for which a client of the file may wait for its first answer, after its VM has booted.
FIRST_ANSWER_S = 10.0

#: Alarms that repeat what the states of services say.
_OF_SERVICES = ("service.down", "service.degraded")
#: Alarms about the silence of a host, which the lack of a quorum explains.
_OF_SILENCE = ("host.disconnected", "host.isolated", "host.dead")
#: Alarms that have sentences of their own.
_MANAGEMENT, _NO_QUORUM = "vrm.management-down", "host.no-quorum"
_OF_POOLS = ("datastore.degraded", "datastore.blocked", "datastore.lost")
_OF_HOSTS = {
    _NO_QUORUM: ("has no quorum", "have no quorum"),
    "host.watchdog-reset": ("was reset by its watchdog", "were reset by their watchdogs"),
}
#: A standby VRM starts when it takes over, and raises both alarms within this time.
TAKEOVER_S = 5.0
#: Names that a sentence lists; more are counted.
_NAMED = 2


class Level(StrEnum):
    """Levels of health, the worst first."""

    OUTAGE = "outage"  # users have no answers, or VMs that should run do not
    UNKNOWN = "unknown"  # a party that measures does not answer
    DEGRADED = "degraded"  # something is wrong, and users have answers
    OK = "ok"


class Topic(Enum):
    """Subject of a problem, by which a view that says more about it leaves its sentence out."""

    ACCOUNTS = auto()
    DATASTORES = auto()
    MANAGEMENT = auto()
    REPEATED_ALARMS = auto()  # all active ones repeat other problems
    OTHER = auto()


@dataclass(frozen=True, slots=True)
class ActiveAlarm:
    """An alarm that is not cleared. ``about`` is the name of its object, or empty."""

    name: str
    level: str
    about: str
    meaning: str
    raised_s: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class VmCounts:
    """VMs that should run and do not. Only records without accounts count the first four."""

    silent: int = 0  # their host does not report
    frozen: int = 0  # by their host
    restarting: int = 0  # after a failure
    abandoned: int = 0  # stopped by a failure, and not restarted
    starting: int = 0  # at the launch or by request, which is no problem


@dataclass(frozen=True, slots=True, kw_only=True)
class Observations:
    """All that is known of a datacenter at one instant."""

    services: Mapping[str, str] = field(default_factory=dict)  # states by name
    has_unmeasured: bool = False  # whether one is unknown although its launch is over
    unanswered: Sequence[str] = ()  # VMs whose clients had answers, and have none now
    never_answered: Sequence[str] = ()  # VMs whose clients have asked in vain from the beginning
    accounts: Sequence[OutageAccount] = ()  # the open ones
    recent_outages: Sequence[EndedOutage] = ()  # of services; they have not expired
    vms: VmCounts = VmCounts()
    programs: ProgramTroubles = field(default_factory=ProgramTroubles)
    hosts_down: Mapping[str, HostTrouble] = field(default_factory=dict)  # by name
    hosts_without_quorum: Sequence[str] = ()  # they have power; their alarms count too
    hosts_without_storage: Sequence[str] = ()
    hosts_out_of_sync: Sequence[str] = ()  # they lack the latest switch configuration
    datastores: Mapping[str, str] = field(default_factory=dict)  # conditions of troubled ones
    alarms: Sequence[ActiveAlarm] = ()
    vrm_answers: bool = True
    management_down: bool = False  # its alarm counts too
    gateway_answers: bool = True
    lost_site: str = ""  # name of this datacenter, while it has no power

    def down(self, kind: AccountKind) -> set[str]:
        """Return the services or the VMs that have an open account."""
        return {account.name for account in self.accounts if account.kind is kind}


@dataclass(frozen=True, slots=True)
class Problem:
    """One thing that is wrong, as a sentence without its full stop."""

    level: Level
    text: str
    topic: Topic = Topic.OTHER


@dataclass(frozen=True, slots=True)
class Health:
    """The worst level of all ``problems``, which are in the order of their urgency.

    ``recent_outages`` are over, so they change neither the level nor the summary.
    """

    level: Level
    summary: str
    problems: tuple[Problem, ...] = ()
    recent_outages: tuple[RecentOutages, ...] = ()


def assess(seen: Observations, *, count_alarms: bool = True) -> Health:
    """Return the health of a datacenter. It is ``OK`` only if nothing at all is wrong.

    A view that merges related alarms has its own count of them, and passes ``count_alarms=False``.
    """
    found = [*_of_users(seen), *_of_platform(seen), *_of_programs(seen.programs)]
    found += _of_alarms(seen, count_alarms)
    starting = seen.vms.starting
    unknown = [name for name, state in seen.services.items() if state == "unknown"]
    if unknown and (seen.has_unmeasured or not starting):  # a service counts once it has answered
        found.append(Problem(Level.UNKNOWN, f"{_are(unknown, 'service')} not being measured"))
    recent = totals_by_service(seen.recent_outages)
    if not found:
        return Health(Level.OK, _summary_without_problems(seen), recent_outages=recent)
    found.sort(key=lambda problem: list(Level).index(problem.level))
    return Health(found[0].level, found[0].text, tuple(found), recent)


def _summary_without_problems(seen: Observations) -> str:
    if seen.vms.starting:
        return f"{_vms_are(seen.vms.starting)} starting"
    if unready := seen.programs.starting:
        return f"{_programs(unready, 'is', 'are')} starting"
    return ALL_IS_WELL


def _of_users(seen: Observations) -> Iterator[Problem]:
    levels = {"down": Level.OUTAGE, "partly down": Level.OUTAGE, "degraded": Level.DEGRADED}
    for state, level in levels.items():
        if names := [name for name, its in seen.services.items() if its == state]:
            has_accounts = seen.down(AccountKind.SERVICE).issuperset(names)
            topic = Topic.ACCOUNTS if has_accounts else Topic.OTHER
            yield Problem(level, f"{_are(names, 'service')} {state}", topic)
    down = seen.down(AccountKind.VM)
    if unanswered := [vm for vm in seen.unanswered if vm not in down]:
        yield Problem(Level.OUTAGE, f"{_are(unanswered, 'VM')} not responding to clients")
    if vms := seen.never_answered:
        yield Problem(
            Level.UNKNOWN,
            f"{_named(vms, 'VM')} {'has' if len(vms) == 1 else 'have'} never responded to clients",
        )
    if probes := seen.programs.failing_probes:
        one = f"Probe {probes[0]} is failing"
        yield Problem(
            Level.OUTAGE, one if len(probes) == 1 else f"{len(probes):,} probes are failing"
        )


def _of_programs(seen: ProgramTroubles) -> Iterator[Problem]:
    if not seen.supervisor_answers:
        yield Problem(Level.UNKNOWN, "The program supervisor is not responding")
    if seen.ended:
        yield Problem(Level.DEGRADED, f"{_programs(seen.ended, 'has', 'have')} exited")


def _of_platform(seen: Observations) -> Iterator[Problem]:
    if not seen.gateway_answers:
        yield Problem(Level.UNKNOWN, "The client gateway is not responding")
    if seen.lost_site:  # its VMs and hosts are all off, which needs no sentences of their own
        yield Problem(Level.OUTAGE, f"Site {seen.lost_site} has lost power")
        return
    yield from _of_datastores(seen.datastores, Level.OUTAGE)
    for outage in open_outages(it for it in seen.accounts if it.kind is AccountKind.VM):
        names = [account.name for account in outage.vms]
        why = format_wait(outage.last_to_return.awaited[0], with_key=False)
        yield Problem(Level.OUTAGE, f"{_are(names, 'VM')} down: {why}", Topic.ACCOUNTS)
    vms = seen.vms
    for count, state in (
        (vms.frozen, "frozen"),
        (vms.silent, "not responding"),
        (vms.restarting, "restarting"),
        (vms.abandoned, "powered off after a failure"),
    ):
        if count:
            yield Problem(Level.OUTAGE, f"{_vms_are(count)} {state}")
    if not seen.vrm_answers:
        yield Problem(Level.UNKNOWN, "The VRM is not responding")
    yield from _of_causes(seen)
    for trouble in HostTrouble:
        if hosts := [name for name, its in seen.hosts_down.items() if its is trouble]:
            yield Problem(Level.DEGRADED, f"{_are(hosts, 'host')} {trouble.label}")
    if seen.hosts_without_storage:
        yield Problem(Level.DEGRADED, f"{_are(seen.hosts_without_storage, 'host')} without storage")
    if seen.hosts_out_of_sync:
        subject = _are(seen.hosts_out_of_sync, "host")
        yield Problem(Level.DEGRADED, f"{subject} out of sync with the distributed switch")
    yield from _of_datastores(seen.datastores, Level.UNKNOWN, Level.DEGRADED)


def _of_datastores(conditions: Mapping[str, str], *levels: Level) -> Iterator[Problem]:
    for condition, level, one, several in (
        ("lost", Level.OUTAGE, "has lost volumes", "have lost volumes"),
        ("blocked", Level.OUTAGE, "is blocked", "are blocked"),
        ("stalled", Level.OUTAGE, "is stalled", "are stalled"),
        ("unknown", Level.UNKNOWN, "is not responding to the VRM", "are not responding to the VRM"),
        ("degraded", Level.DEGRADED, "is degraded", "are degraded"),
    ):
        names = [name for name, its in conditions.items() if its == condition]
        if names and level in levels:
            text = f"Datastore {names[0]} {one}" if len(names) == 1 else ""
            yield Problem(level, text or f"{len(names):,} datastores {several}", Topic.DATASTORES)


def _of_causes(seen: Observations) -> Iterator[Problem]:
    """Yield why hosts are down or VMs wait, which more recent alarms would hide."""
    if seen.management_down or any(alarm.name == _MANAGEMENT for alarm in seen.alarms):
        yield Problem(Level.DEGRADED, "Management is down", Topic.MANAGEMENT)
    for name, (one, several) in _OF_HOSTS.items():
        hosts = [alarm.about for alarm in seen.alarms if alarm.name == name]
        if name == _NO_QUORUM:
            hosts = [*dict.fromkeys((*hosts, *seen.hosts_without_quorum))]
        if hosts:
            predicate = one if len(hosts) == 1 else several
            yield Problem(Level.DEGRADED, f"{_named(hosts, 'host')} {predicate}")


def _of_alarms(seen: Observations, count_alarms: bool) -> Iterator[Problem]:
    """Yield the most urgent alarm in its own words, so that new kinds need nothing here."""
    alarms = seen.alarms
    silent_hosts = {*seen.hosts_down, *seen.hosts_without_quorum}
    down_vms = {it.name for it in seen.accounts if it.kind is AccountKind.VM and not it.is_at_rest}
    takeovers_s = [alarm.raised_s for alarm in alarms if alarm.name == "vrm.takeover"]

    def repeats_another(alarm: ActiveAlarm) -> bool:
        if alarm.name == "vrm.restarted":
            return any(abs(alarm.raised_s - at_s) <= TAKEOVER_S for at_s in takeovers_s)
        if alarm.name in _OF_SILENCE and alarm.about in silent_hosts:
            return True
        if alarm.name == "host.storage-less":
            return alarm.about in (*silent_hosts, *seen.hosts_without_storage)
        if alarm.name.startswith("vm.") and alarm.about in down_vms:
            return True
        return alarm.name in (*_OF_SERVICES, *_OF_HOSTS, *_OF_POOLS, _MANAGEMENT)

    def urgency(alarm: ActiveAlarm) -> int:
        return ALARM_LEVELS.index(alarm.level) if alarm.level in ALARM_LEVELS else 0

    def rank(alarm: ActiveAlarm) -> tuple[bool, int, float]:
        return repeats_another(alarm), urgency(alarm), -alarm.raised_s

    if not alarms:
        return
    worst = min(alarms, key=rank)
    topic = Topic.REPEATED_ALARMS if repeats_another(worst) else Topic.OTHER
    meaning = (worst.meaning or worst.name) + (f" ({worst.about})" if worst.about else "")
    count = format_count(len(alarms), "active alarm")
    if not count_alarms:
        text = f"Most urgent alarm: {meaning}"
    elif topic is Topic.REPEATED_ALARMS:
        text = count
    elif len(alarms) == 1:
        text = f"{count}: {meaning}"
    else:
        is_most_urgent = urgency(worst) == min(map(urgency, alarms))
        text = f"{count}; {'most urgent' if is_most_urgent else 'one of them'}: {meaning}"
    yield Problem(Level.DEGRADED, text, topic)


def _named(names: Sequence[str], noun: str) -> str:
    return " and ".join(sorted(names)) if len(names) <= _NAMED else f"{len(names):,} {noun}s"


def _are(names: Sequence[str], noun: str) -> str:
    return f"{_named(names, noun)} {'is' if len(names) == 1 else 'are'}"


def _programs(vms: Sequence[str], one: str, several: str) -> str:
    if len(vms) == 1:
        return f"The program on {vms[0]} {one}"
    return f"The programs on {_named(vms, 'VM')} {several}"


def _vms_are(count: int) -> str:
    return "1 VM is" if count == 1 else f"{count:,} VMs are"
