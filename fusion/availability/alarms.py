"""Alarms: conditions that an operator should act on, raised and cleared by events.

A capability that has alarms of its own registers them in ``ALARMS``, next to those below.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import IntEnum
from fnmatch import fnmatchcase
from zlib import crc32

INFO, WARNING, ERROR = "info", "warning", "error"

VRM = "VRM"
AGENT = "agent"


class Level(IntEnum):
    """Urgency of an alarm, with the numbers of FusionCompute."""

    CRITICAL = 1
    MAJOR = 2
    MINOR = 3
    WARNING = 4


class AlarmClass(IntEnum):
    """Class of the objects that an alarm is about."""

    VM = 1
    MANAGEMENT = 2
    RESOURCE = 3


_CLASSES = {
    "vm": AlarmClass.VM,
    "template": AlarmClass.VM,
    "program": AlarmClass.VM,
    "vrm": AlarmClass.MANAGEMENT,
    "drs": AlarmClass.MANAGEMENT,
}


@dataclass(frozen=True, slots=True)
class Alarm:
    """A condition about a host, a VM or the VRM.

    An event of a kind in ``raised_by`` raises it if it is a warning or an error. An event of a kind
    in ``cleared_by`` clears it if it is of severity info: many kinds report both the failure and
    the success of the same thing. An alarm that nothing clears reports a single incident.

    ``number`` has the form of FusionCompute's numbers. Those of a ``measured`` alarm depend on
    thresholds, and not on events. An alarm ``of_request`` reports a failed request, so it has no
    cause that could persist.
    """

    name: str
    severity: str
    meaning: str
    source: str
    raised_by: tuple[str, ...]
    cleared_by: tuple[str, ...] = ()
    level: Level = Level.MAJOR
    number: str = ""
    measured: bool = False
    of_request: bool = False

    @property
    def object_class(self) -> AlarmClass:
        return _CLASSES.get(self.name.partition(".")[0], AlarmClass.RESOURCE)

    def raises(self, severity: str, kind: str) -> bool:
        """Return whether such an event raises the alarm."""
        return severity != INFO and kind in self.raised_by

    def clears(self, severity: str, kind: str) -> bool:
        """Return whether such an event clears the alarm."""
        return severity == INFO and kind in self.cleared_by


class AlarmRegistry(Mapping[str, Alarm]):
    """All alarms by name, in the order of their registration."""

    def __init__(self) -> None:
        self._alarms: dict[str, Alarm] = {}

    def register(
        self,
        name: str,
        severity: str,
        meaning: str,
        *,
        source: str = VRM,
        raised_by: tuple[str, ...] = (),
        cleared_by: tuple[str, ...] = (),
        level: Level | None = None,
        number: str = "",
        measured: bool = False,
        of_request: bool = False,
    ) -> Alarm:
        """Add an alarm; unless stated otherwise, events of the kind ``name`` raise it.

        Without a ``level``, errors are major and warnings minor. Without a ``number`` of
        FusionCompute, it gets one that is derived from its name.

        Raises ``ValueError`` if the name is taken, or if info is given as the severity.
        """
        if name in self._alarms:
            raise ValueError(f"alarm {name!r} already exists; choose another name")
        if severity not in (WARNING, ERROR):
            raise ValueError(f"alarm {name!r} must be a warning or an error, not {severity!r}")
        alarm = Alarm(
            name,
            severity,
            meaning,
            source,
            raised_by or (name,),
            cleared_by,
            level or (Level.MAJOR if severity == ERROR else Level.MINOR),
            number or own_number(name),
            measured,
            of_request,
        )
        self._alarms[name] = alarm
        return alarm

    def __getitem__(self, name: str) -> Alarm:
        return self._alarms[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._alarms)

    def __len__(self) -> int:
        return len(self._alarms)


def own_number(name: str) -> str:
    """Return the number of an alarm for which no number of FusionCompute is known.

    It stays the same whatever other alarms there are. ``15.19`` keeps it apart from known ones.
    """
    return f"15.19{crc32(name.encode()) % 100_000:05d}"


def is_alarm(severity: str, kind: str, pattern: str = "") -> bool:
    """Return whether an event counts as an alarm of ``pattern``.

    Warnings count only with a pattern; without one, only errors do.
    """
    if not pattern:
        return severity == ERROR
    return severity != INFO and fnmatchcase(kind, pattern)


ALARMS = AlarmRegistry()

#: A host that registers has booted, and reports lasting conditions again.
_NEW_HOST = ("host.registered", "host.power-off")
_HOST_BACK = ("host.reconnected", *_NEW_HOST)

#: A VM got another state: what was requested before no longer matters.
_NEW_STATE = (
    "vm.start",
    "vm.stop",
    "vm.reboot",
    "vm.pause",
    "vm.resume",
    "vm.hibernate",
    "vm.wake",
    "vm.failover.running",
)

# Hosts
ALARMS.register(
    "host.disconnected",
    ERROR,
    "the VRM is not receiving heartbeats from a host",
    cleared_by=_HOST_BACK,
)
ALARMS.register(
    "host.isolated",
    ERROR,
    "a host is cut off from the VRM, but is still renewing its storage leases",
    source=f"{VRM}, {AGENT}",
    level=Level.CRITICAL,
    cleared_by=("host.rejoined", *_HOST_BACK),
)
ALARMS.register(
    "host.dead",
    ERROR,
    "neither the VRM nor any array is hearing from a host",
    level=Level.CRITICAL,
    cleared_by=_HOST_BACK,
)
ALARMS.register(
    "host.no-quorum",
    ERROR,
    "a host can't reach a majority of its cluster's votes, so it doesn't accept VMs",
    level=Level.CRITICAL,
    cleared_by=("host.no-quorum", *_HOST_BACK),
)
ALARMS.register(
    "host.watchdog-reset",
    ERROR,
    "the watchdog reset a host with HA VMs because the host had lost quorum or hung",
    level=Level.CRITICAL,
    cleared_by=_NEW_HOST,
)
ALARMS.register(
    "host.storage-less",
    ERROR,
    "a host can't reach an array",
    level=Level.CRITICAL,
    cleared_by=("host.storage-back", *_NEW_HOST),
)
ALARMS.register(
    "host.faulty",
    ERROR,
    "a host didn't come up after being powered on",
    cleared_by=_NEW_HOST,
)
ALARMS.register(
    "host.clock",
    ERROR,
    "a host's clock is wrong",
    source=AGENT,
    cleared_by=("host.clock", *_NEW_HOST),
)
ALARMS.register(
    "host.error",
    ERROR,
    "an unexpected error occurred on a host, which keeps running; see the event for details",
    source=AGENT,
)

ALARMS.register(
    "host.swapping",
    ERROR,
    "a host is swapping because its VMs need more memory than it has",
    source=AGENT,
    cleared_by=("host.swapping", *_NEW_HOST),
)

# Copies of VMs
ALARMS.register(
    "vm.held",
    ERROR,
    "a host froze a VM because its lease expired, its datastore is full, or its swapped pages are "
    "unavailable",
    source=AGENT,
    cleared_by=("vm.resumed", "vm.start", "vm.stop", "vm.hibernate", "vm.failover.running"),
)
ALARMS.register(
    "vm.guest-fault",
    ERROR,
    "a guest has hung, crashed or given up, and its host isn't rebooting it",
    source=AGENT,
    cleared_by=("vm.guest-fault", "vm.reboot", "vm.stop", "vm.start", "vm.failover.running"),
)
ALARMS.register(
    "program.ended",
    ERROR,
    "a VM's real program has failed or can't start",
    source=AGENT,
    cleared_by=("program.started", "vm.stop"),
)
ALARMS.register(
    "vm.discarded",
    ERROR,
    "a host discarded its copy of a VM that is now on another host",
    source=AGENT,
)
ALARMS.register("vm.void", WARNING, "a host has a stale copy of a VM and didn't freeze it")
ALARMS.register(
    "vm.halted",
    WARNING,
    "a VM stopped unexpectedly",
    cleared_by=("vm.start", "vm.create", "vm.failover.running"),
)
ALARMS.register("vm.found", WARNING, "a VM recorded as stopped was found on a host")
ALARMS.register("vm.elsewhere", ERROR, "a VM was found on a second host", level=Level.CRITICAL)
ALARMS.register("vm.stray", ERROR, "a host has a VM that is not in the inventory")

# Failovers
ALARMS.register(
    "vm.failover.waits",
    WARNING,
    "a failed VM can't be fenced yet, no host has room for it, or its pool isn't serving it",
    cleared_by=("vm.failover.placed", "vm.failover.running", "vm.start"),
)
ALARMS.register(
    "vm.failover.gave-up",
    WARNING,
    "a failed VM won't be restarted",
    cleared_by=("vm.start", "vm.create", "vm.failover.running"),
)

ALARMS.register(
    "cluster.reserve",
    WARNING,
    "a cluster has less failover capacity than its admission control requires",
    cleared_by=("cluster.reserve",),
)

# Services
ALARMS.register(
    "service.down",
    ERROR,
    "a service is down for its users, and no takeover will end the outage soon",
    level=Level.CRITICAL,
    cleared_by=("service.down",),
)
ALARMS.register(
    "service.degraded",
    WARNING,
    "an optional dependency of a service is unavailable",
    cleared_by=("service.degraded",),
)

# Guest clusters
ALARMS.register(
    "guest-cluster.no-active",
    ERROR,
    "a guest cluster has been without an active member for longer than a takeover takes",
    level=Level.CRITICAL,
    cleared_by=("guest-cluster.no-active",),
)
ALARMS.register(
    "guest-cluster.no-writes",
    ERROR,
    "a guest cluster is not accepting writes because its volume is full or not responding",
    level=Level.CRITICAL,
    cleared_by=("guest-cluster.no-writes",),
)
ALARMS.register(
    "guest-cluster.no-standby",
    WARNING,
    "a guest cluster has no member that could take over",
    cleared_by=("guest-cluster.no-standby",),
)

# Requests that failed: a later one that succeeds clears the alarm.
for _kind, _meaning, _cleared_by in (
    ("host.add", "a newly added host didn't come up", ("host.registered",)),
    ("host.remove", "a host could not be removed", ("host.exit-maintenance",)),
    ("host.power-on", "a host could not be powered on", ("host.registered",)),
    ("host.power-off", "a host could not be powered off", ("host.power-on",)),
    ("host.reboot", "a host could not be rebooted", ("host.registered",)),
    ("host.enter-maintenance", "a host could not be evacuated", ("host.exit-maintenance",)),
    (
        "host.exit-maintenance",
        "a host could not leave maintenance mode, or its VMs didn't move back",
        ("host.enter-maintenance",),
    ),
    ("host.roll-maintenance", "rolling maintenance failed or finished with a warning", ()),
):
    ALARMS.register(_kind, ERROR, _meaning, cleared_by=(_kind, *_cleared_by), of_request=True)
for _kind, _meaning in (
    ("vm.start", "a VM could not be started"),
    ("vm.stop", "a VM could not be stopped"),
    ("vm.reboot", "a VM could not be rebooted"),
    ("vm.pause", "a VM could not be paused"),
    ("vm.resume", "a VM could not be resumed"),
    ("vm.hibernate", "a VM could not be hibernated"),
    ("vm.wake", "a hibernated VM could not be woken"),
):
    ALARMS.register(_kind, ERROR, _meaning, cleared_by=_NEW_STATE, of_request=True)
# Nothing is left of what could not be made, so no later event would end such an alarm. VMs that
# exist and do not start have an alarm of their own, ``vm.start``.
for _kind, _meaning in (
    ("vm.create", "a VM could not be created"),
    ("vm.deploy", "VMs in a group from the datacenter file could not be created"),
    ("vm.clone", "a VM could not be cloned"),
    ("vm.import", "a VM could not be imported"),
    ("vm.export", "a VM could not be exported"),
    ("template.create", "a template could not be created"),
    ("template.deploy", "VMs could not be deployed from a template"),
    ("volume.create", "a volume could not be created"),
    ("datastore.create", "a datastore could not be created"),
):
    ALARMS.register(_kind, ERROR, _meaning)
for _kind, _meaning, *_others in (
    ("vm.delete", "a VM could not be deleted"),
    ("vm.set-cpu", "a VM's CPU settings didn't reach its host"),
    ("vm.reconfigure", "a VM's other settings didn't reach its host"),
    ("vm.protect", "a VM could not be protected by a standby", "vm.protected", "vm.unprotect"),
    ("vm.unprotect", "a VM's protection could not be turned off", "vm.protect"),
    ("vm.switch", "a VM's standby could not take over as requested", "vm.unprotect"),
    ("vm.snapshot-create", "a VM snapshot could not be taken"),
    ("vm.snapshot-restore", "a VM could not be restored to a snapshot"),
    ("vm.snapshot-delete", "a VM snapshot could not be deleted"),
    ("template.update", "a template's image could not be updated", "template.delete"),
    ("template.delete", "a template could not be deleted"),
    ("volume.remove", "a volume could not be deleted"),
    ("volume.attach", "a volume could not be attached to a VM", "volume.remove"),
    ("volume.detach", "a volume could not be detached from its VM", "volume.remove"),
    ("volume.resize", "a volume could not be enlarged", "volume.remove"),
    (
        "volume.limit",
        "a volume's IOPS or throughput limits could not be changed",
        "volume.remove",
    ),
    ("volume.load", "a volume's disk load could not be changed", "volume.remove"),
    ("volume.copy", "a volume could not be copied to another volume", "volume.remove"),
    ("volume.migrate", "a volume could not be moved to another datastore", "volume.remove"),
    ("datastore.expand", "a datastore could not be expanded", "datastore.delete"),
    ("datastore.delete", "a datastore could not be deleted"),
    ("datastore.evacuate", "a datastore could not be evacuated"),
    ("volume.snapshot-create", "a volume snapshot could not be taken", "volume.remove"),
    ("volume.snapshot-delete", "a volume snapshot could not be deleted", "volume.remove"),
    ("site.fail-over", "a group could not be taken over from the other site", "site.unprotect"),
    ("site.start", "a group was taken over, but some of its VMs are not running", "site.unprotect"),
    ("site.test", "a recovery test failed", "site.unprotect"),
    ("site.unprotect", "replication of a group could not be stopped"),
):
    ALARMS.register(_kind, ERROR, _meaning, cleared_by=(_kind, *_others), of_request=True)
ALARMS.register("vm.stop.forced", WARNING, "a guest didn't shut down and was force-stopped")
ALARMS.register("vm.migrate", ERROR, "a live migration failed")
ALARMS.register(
    "vm.unprotected",
    WARNING,
    "a fault-tolerant VM currently has no standby",
    cleared_by=("vm.protected", "vm.unprotect", "vm.stop"),
)
ALARMS.register(
    "vrm.alone", WARNING, "the VRM currently has no standby", cleared_by=("vrm.standby",)
)
ALARMS.register(
    "witness.away",
    WARNING,
    "a VRM or array node can't reach the witness, so the nodes can't switch roles",
    level=Level.MAJOR,
    cleared_by=("witness.away",),
)
ALARMS.register(
    "site.copy-late",
    WARNING,
    "a group's last complete copy is older than its replication interval",
    cleared_by=("site.copy-late", "site.unprotect"),
)
ALARMS.register(
    "site.overtaken",
    WARNING,
    "the other site took over a group by force, and this site has changes that it doesn't have",
    cleared_by=("site.role", "site.unprotect"),
)
ALARMS.register(
    "vm.failover.from-copy", WARNING, "a VM was restarted from a copy and lost some writes"
)
ALARMS.register(
    "vm.copy-failed",
    WARNING,
    "a replicated VM is not getting new copies",
    cleared_by=("vm.copy-failed",),
)
ALARMS.register("vm.taken-over", WARNING, "a VM failed over to its standby")
ALARMS.register(
    "vm.hibernation-plan",
    WARNING,
    "VMs in a group currently can't hibernate or wake on schedule",
    cleared_by=("vm.hibernation-plan",),
)

ALARMS.register(
    "vm.scaling",
    WARNING,
    "a VM can't get the number of vCPUs that its load requires",
    cleared_by=("vm.scaling",),
)
ALARMS.register(
    "vm.image",
    WARNING,
    "a linked clone started with an older image of its template because it has snapshots",
    cleared_by=("vm.image",),
)

ALARMS.register(
    "cluster.policy",
    WARNING,
    "a cluster's custom policy is failing",
    cleared_by=("cluster.policy",),
)

# Balancing
ALARMS.register("drs.failed", WARNING, "a recommendation could not be applied")
ALARMS.register(
    "drs.failing",
    ERROR,
    "DRS or power management keeps failing to migrate VMs or to switch hosts on or off",
    cleared_by=("drs.failing",),
)
ALARMS.register(
    "drs.unbalanced",
    WARNING,
    "a cluster is still unbalanced, and no migration would help",
    cleared_by=("drs.balanced",),
)
ALARMS.register("vm.rule-yielded", WARNING, 'a VM started on a host that violates a "should" rule')
ALARMS.register(
    "vm.reunite",
    WARNING,
    "failed migrations have separated VMs that must share a host",
    cleared_by=("vm.reunite",),
)

# Networks
ALARMS.register(
    "host.uplink",
    ERROR,
    "a host uplink failed",
    source=AGENT,
    cleared_by=("host.uplink", *_NEW_HOST),
)
ALARMS.register("vm.no-address", ERROR, "a NIC's subnet has no free addresses")
ALARMS.register(
    "mirror.incomplete",
    WARNING,
    "a mirror is not copying all frames because its VMs are on different hosts or no longer exist",
    cleared_by=("mirror.incomplete",),
)

# Storage
ALARMS.register(
    "array.load",
    WARNING,
    "guests are demanding more IOPS than an array can deliver",
    source=AGENT,
    cleared_by=("array.load",),
)
ALARMS.register(
    "array.alone", WARNING, "an array currently has no standby", cleared_by=("array.alone",)
)
ALARMS.register("array.takeover", WARNING, "an array's standby has taken over")
ALARMS.register(
    "datastore.space",
    WARNING,
    "a datastore is nearly full",
    source=AGENT,
    cleared_by=("datastore.space",),
)
for _kind, _severity, _meaning in (
    ("datastore.degraded", WARNING, "a pool is missing a host's copies"),
    ("datastore.blocked", ERROR, "volumes are waiting because too many of their hosts are missing"),
    ("datastore.lost", ERROR, "volumes have no up-to-date copy left"),
):
    ALARMS.register(
        _kind,
        _severity,
        _meaning,
        level=Level.CRITICAL if _severity == ERROR else Level.MAJOR,
        cleared_by=(_kind, "datastore.healthy"),
    )

# The platform
ALARMS.register(
    "volume.delete",
    WARNING,
    "volumes of deleted VMs haven't been removed yet",
    cleared_by=("volume.delete",),
)
ALARMS.register(
    "vm.swap-file",
    WARNING,
    "a VM is running without a swap file because its datastore is full",
    cleared_by=("vm.swap-file",),
)
ALARMS.register("datacenter.resume", ERROR, "VMs failed to restart when the datacenter resumed")
ALARMS.register("datacenter.resumed", WARNING, "the last writes before a resume may be missing")
ALARMS.register(
    "vrm.management-down",
    ERROR,
    "management is down: operators can't make changes, and DRS and schedules are paused",
    level=Level.CRITICAL,
    cleared_by=("vrm.management-down",),
)
ALARMS.register("vrm.restarted", WARNING, "the VRM was restarted")
ALARMS.register(
    "vrm.takeover", WARNING, "the standby VRM has taken over from a node that stopped responding"
)

# Measured: thresholds raise and clear them, and decide on their level.
for _kind, _meaning, _number in (
    ("cluster.cpu-usage", "a cluster's CPU usage is high", "15.1000025"),
    ("cluster.memory-usage", "a cluster's memory usage is high", ""),
    ("host.cpu-usage", "a host's CPU usage is high", ""),
    ("host.memory-usage", "a host's memory usage is high", ""),
    ("vm.cpu-usage", "a VM's CPU usage is high", ""),
):
    ALARMS.register(_kind, WARNING, _meaning, cleared_by=(_kind,), number=_number, measured=True)
