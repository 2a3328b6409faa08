"""The registry of alarms, and the events that raise and clear them."""

from __future__ import annotations

import pytest

from fusion.availability.alarms import ALARMS, ERROR, INFO, WARNING, AlarmRegistry, is_alarm


def test_released_names_stay() -> None:
    released = """
        host.disconnected host.isolated host.dead host.storage-less host.faulty host.clock
        host.error host.power-on host.power-off host.reboot host.enter-maintenance
        host.exit-maintenance vm.held vm.discarded vm.void vm.halted vm.found vm.elsewhere vm.stray
        vm.failover.waits vm.failover.gave-up vm.migrate vm.create vm.deploy vm.delete vm.start
        vm.stop vm.reboot vm.pause vm.resume vm.set-cpu volume.delete vrm.restarted
    """
    assert set(released.split()) <= set(ALARMS)


def test_a_capability_registers_alarms_of_its_own() -> None:
    alarms = AlarmRegistry()
    alarm = alarms.register(
        "datastore.full",
        WARNING,
        "a datastore has little space left",
        raised_by=("datastore.low", "datastore.full"),
        cleared_by=("datastore.space",),
    )
    assert alarms["datastore.full"] is alarm
    assert list(alarms) == ["datastore.full"]
    assert alarm.raises(WARNING, "datastore.low") and alarm.raises(ERROR, "datastore.full")
    assert not alarm.raises(INFO, "datastore.low")
    assert alarm.clears(INFO, "datastore.space")
    assert not alarm.clears(WARNING, "datastore.space")


@pytest.mark.parametrize(
    ("name", "severity", "fault"),
    [("vm.start", ERROR, "alarm 'vm.start' already exists"), ("new", INFO, "not 'info'")],
)
def test_a_registration_that_contradicts_itself_is_refused(
    name: str, severity: str, fault: str
) -> None:
    alarms = AlarmRegistry()
    alarms.register("vm.start", ERROR, "a VM could not be started")
    with pytest.raises(ValueError, match=fault):
        alarms.register(name, severity, "something else")
    assert list(alarms) == ["vm.start"]


@pytest.mark.parametrize("alarm", ALARMS.values(), ids=ALARMS)
def test_no_event_both_raises_and_clears_an_alarm(alarm) -> None:  # type: ignore[no-untyped-def]
    for kind in (*alarm.raised_by, *alarm.cleared_by):
        for severity in (INFO, WARNING, ERROR):
            assert not (alarm.raises(severity, kind) and alarm.clears(severity, kind))


def test_warnings_count_only_if_they_are_asked_for() -> None:
    assert is_alarm(ERROR, "host.dead")
    assert not is_alarm(WARNING, "vm.void")
    assert is_alarm(WARNING, "vm.void", "vm.*")
    assert not is_alarm(INFO, "vm.start", "vm.*")
