"""Alarms that events raise and clear."""

from __future__ import annotations

from collections import defaultdict

from cluster.roles.vrm.alarms.alarm_log import AlarmLog, AlarmObject
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm, name_of
from cluster.roles.vrm.tasks.events import Event, Severity
from fusion.availability.alarms import AGENT, ALARMS, Alarm
from fusion.errors import NotFound

#: Events after which a VM has no alarms, and a host.
_DELETED, _REMOVED = "vm.delete", "host.remove"

#: Event after which a VM has no alarms about its last copy.
_RESTARTED = "vm.failover.running"

#: Warnings after which a frozen copy is no longer the VM: that stays off, or its standby continues.
#: They end the alarm about the freeze, as no host will report that.
_COPY_GIVEN_UP = ("vm.halted", "vm.failover.gave-up", "vm.taken-over")
_FROZEN = "vm.held"


class EventFollower:
    """Raises and clears alarms as the registry of alarms states, for the object of each event."""

    def __init__(self, core: Core, log: AlarmLog) -> None:
        self._inventory = core.inventory
        self._tasks = core.tasks
        self._log = log
        self._alarms = defaultdict[str, list[Alarm]](list)  # by the kind of event
        for alarm in ALARMS.values():
            for kind in () if alarm.measured else dict.fromkeys(alarm.raised_by + alarm.cleared_by):
                self._alarms[kind].append(alarm)
        for kind in self._alarms:
            core.events.follow_kind(kind, self.apply)
        core.hooks.vm_resumed.follow(self._clear_restarted)
        core.hooks.vm_taken_over.follow(self._clear_restarted)

    def _clear_restarted(self, vm: Vm) -> None:
        """Clear the alarms of a loss after a resume or a takeover by the other site.

        Neither has an event here for each VM.
        """
        for alarm in self._alarms[_RESTARTED]:
            self._log.clear(alarm.name, vm.id)

    def apply(self, event: Event) -> None:
        for alarm in self._alarms[event.kind]:
            if alarm.raises(event.severity, event.kind):
                about = self._object(alarm, event)
                self._log.raise_alarm(alarm, about, event.message, at_s=event.time_s)
                if self._is_over(alarm, event):
                    self._log.clear(alarm.name, about.key, event.time_s)
            elif alarm.clears(event.severity, event.kind) and (
                self._log.active(alarm.name) or self._log.returning
            ):
                # An alarm without an object is about several of its kind, and ends with the first.
                for key in dict.fromkeys((self._object(alarm, event).key, "")):
                    self._log.clear(alarm.name, key, event.time_s)
        if event.kind in _COPY_GIVEN_UP:
            self._log.clear(_FROZEN, event.vm, event.time_s)
        if event.kind == _DELETED and event.severity is Severity.INFO and event.vm:
            self._log.clear_vm(event.vm, event.time_s)
        if event.kind == _REMOVED and event.severity is Severity.INFO:
            self._log.clear_host(event.host, event.time_s)

    def _is_over(self, alarm: Alarm, event: Event) -> bool:
        """Return whether an event is about a VM that is gone, or a host reports one that is
        elsewhere now.

        A host that was cut off sends its notices when it is back.
        """
        if not event.vm:
            return False
        vm = self._inventory.known_vm(event.vm)
        return vm is None or (alarm.source == AGENT and name_of(vm.host) != event.host)

    def _object(self, alarm: Alarm, event: Event) -> AlarmObject:
        match alarm.name.partition(".")[0]:
            case "vm" | "program" if event.vm:
                vm = self._inventory.known_vm(event.vm)
                name = vm.name if vm is not None else event.vm
                return AlarmObject(event.vm, event.cluster, event.host, event.vm, name)
            case "host":
                return AlarmObject(event.host or event.about, event.cluster, event.host)
            case "drs":
                return AlarmObject(event.cluster, event.cluster)
        # A volume has the VM as well, with which it may be deleted.
        vm = self._inventory.known_vm(event.vm) if event.vm else None
        return AlarmObject(
            event.about or self._entity(event.task),
            event.cluster,
            event.host,
            event.vm,
            vm.name if vm is not None else "",
        )

    def _entity(self, task: str) -> str:
        """Return the name of the object of a task, such as a volume or a template."""
        if not task:
            return ""
        try:
            return self._tasks.find(task).entity_name
        except NotFound:  # one of the oldest, which was deleted
            return ""
