"""The downtime of a VM from the guest record, and the words for the fates of VMs."""

import math

import pytest

from cluster.files.guest_record import entry_from_line, entry_to_line
from fusion.availability.guest_record import record as record_module
from fusion.availability.guest_record.entries import DownCause, GuestChange, ProcessChange
from fusion.availability.guest_record.record import GuestRecord
from fusion.health.accounts.causes import WaitCause
from fusion.health.vm_fates.downtime import SiteGuests, downtime_of
from fusion.health.vm_fates.fates import FateKind, Until, VmFate
from fusion.health.vm_fates.finding import fates_at
from fusion.health.vm_fates.switched_off import Aim, Intentions, Procedure
from fusion.health.vm_fates.words import format_fates, format_staying_down, reason_for

ENDLESS = math.inf


def guest(at_s, cause=None, host="h1", epoch=1, obstacle=""):
    return GuestChange(at_s, host, "db", 1, host, epoch, at_s, cause and DownCause(cause), obstacle)


def death(at_s, host="h1"):
    return ProcessChange(at_s, host, DownCause.HOST_DEAD)


def site(*entries, cut_hosts=None):
    record = GuestRecord()
    for entry in entries:
        record.add(entry)
    return SiteGuests(record, 0.0, cut_hosts or {})


def downtime(*sites, **intentions):
    return downtime_of("db", sites, 100.0, Intentions(**intentions))


LAUNCH = [guest(-20, "booting"), guest(-10)]
RESTART = [guest(20, "booting", "h2", 2), guest(30, None, "h2", 2)]
STOP = [guest(8, "shutting-down"), guest(10, "stopped")]
MOVE = [guest(10, "paused"), guest(11, None, "h2", 2)]

#: Entries after the launch, and the downtime.
RECORDS = {
    "nothing": ([], []),
    "restart": ([death(10), *RESTART], [(10, 30)]),
    "no restart": ([death(10)], [(10, ENDLESS)]),
    "restart after the end": ([death(10), guest(120, None, "h2", 2)], [(10, ENDLESS)]),
    "death after the end": ([death(110)], []),
    "reboot": ([guest(8, "shutting-down"), guest(10, "booting"), guest(15)], [(8, 15)]),
    "migration": (MOVE, [(10, 11)]),
    "lost between hosts": ([guest(10, "paused"), guest(11, "left-host")], [(10, ENDLESS)]),
    "stop": (STOP, []),
    "stop and start": ([*STOP, *RESTART], []),
    "death in the boot of a start": ([*STOP, RESTART[0], death(25, "h2")], [(25, ENDLESS)]),
    "pause": ([guest(10, "suspended"), guest(50)], []),
    "lease ends in a pause": ([guest(10, "suspended"), guest(20, "lease-ended"), guest(50)], []),
    "hibernation": ([guest(10, "suspended"), guest(12, "left-host")], []),
    "stop of a failed guest": ([guest(10, "guest-crash"), guest(11, "stopped")], [(10, ENDLESS)]),
    "closed port": ([guest(10, obstacle="port-down"), guest(40)], [(10, 40)]),
    "restart into a closed port": (
        [death(10), RESTART[0], guest(30, None, "h2", 2, "no-uplink")],
        [(10, ENDLESS)],
    ),
}


@pytest.mark.parametrize("name", RECORDS)
def test_downtime_is_all_time_without_service_while_the_vm_is_wanted(name):
    entries, expected = RECORDS[name]
    assert downtime(site(*LAUNCH, *entries)).periods == expected


def test_a_first_boot_is_no_downtime_and_a_vm_that_never_ran_has_none():
    assert downtime(site(guest(10, "booting"), guest(20))).periods == []
    assert downtime(site(guest(10, "booting"), death(15))).periods == [(15, ENDLESS)]
    assert downtime(site(*LAUNCH, guest(-5, "stopped"))) is None


@pytest.mark.parametrize(
    ("procedures", "expected"),
    [
        ([Procedure("", 5, 20, True)], [(8, 30)]),
        ([Procedure("", 5, 19, True)], []),
        ([Procedure("", 5, 19, False)], [(8, 30)]),
        ([Procedure("", 11, 40, True)], []),
        ([Procedure("", 5, 40, True), Procedure("db", 7, 11, True)], []),
        ([Procedure("", 5, 40, True, Aim.OFF, "h1")], []),
        ([Procedure("", 5, 40, True), Procedure("", 7, 11, True, Aim.OFF, "h1")], []),
        ([Procedure("", 5, 40, True), Procedure("", 7, 11, True, Aim.OFF, "h2")], [(8, 30)]),
    ],
)
def test_a_stop_counts_if_its_procedure_lasts_until_the_start(procedures, expected):
    assert downtime(site(*LAUNCH, *STOP, *RESTART), procedures=procedures).periods == expected


@pytest.mark.parametrize(("aim", "expected"), [(Aim.OFF, []), (Aim.AS_BEFORE, [(8, ENDLESS)])])
def test_an_unfinished_shutdown_counts_unless_it_is_meant_to_end_the_vm(aim, expected):
    order = Procedure("db", 7, ENDLESS, False, aim)
    assert downtime(site(*LAUNCH, STOP[0]), procedures=[order]).periods == expected


@pytest.mark.parametrize(
    ("procedures", "expected"),
    [
        ([Procedure("db", 15, 16, False, Aim.ON)], [(15, 30)]),
        ([Procedure("db", 15, ENDLESS, False, Aim.ON)], []),
        ([Procedure("db", 2, 2, False, Aim.ON)], []),
        ([Procedure("db", 25, 25, False, Aim.ON)], []),
        (
            [Procedure("db", 15, 16, False, Aim.ON), Procedure("db", 18, 19, True, Aim.OFF)],
            [(15, 18)],
        ),
    ],
)
def test_a_stopped_vm_is_down_after_a_start_that_fails(procedures, expected):
    assert downtime(site(*LAUNCH, *STOP, *RESTART), procedures=procedures).periods == expected


def test_downtime_ends_when_the_vm_is_no_longer_wanted():
    lost = site(*LAUNCH, death(10))
    assert downtime(lost, given_up_s=[40]).periods == [(10, 40)]
    assert downtime(lost, deleted_s=60).periods == [(10, 60)]
    hung = site(*LAUNCH, guest(10, "guest-hang"), guest(30, "stopped"))
    assert downtime(hung, procedures=[Procedure("db", 29, 31, True)]).periods == [(10, 30)]


def test_a_cut_host_counts_only_while_the_vm_is_on_it():
    assert downtime(site(*LAUNCH, *MOVE, cut_hosts={"h1": [(5, 50)]})).cuts == ((5, 10),)
    assert downtime(site(*LAUNCH, *MOVE, cut_hosts={"h2": [(5, 50)]})).cuts == ((11, 50),)
    assert downtime(site(*LAUNCH, *STOP, cut_hosts={"h1": [(20, 50)]})).periods == []


def test_an_obstacle_by_design_is_no_downtime():
    closed = guest(-10, obstacle="security-rule")
    assert downtime(site(closed)).periods == []
    assert downtime(site(closed, guest(10, obstacle="port-down"))).periods == [(10, ENDLESS)]
    assert downtime(site(guest(10, obstacle="security-rule"))).periods == []
    assert downtime(site(guest(10, obstacle="port-down"), guest(20))).periods == [(10, 20)]


def test_an_outage_ends_when_the_vm_works_at_the_other_site():
    second = site(guest(30, "booting"), guest(40), guest(70, "stopped"))
    found = downtime(site(*LAUNCH, death(10)), second)
    assert (found.periods, found.restarts) == ([(10, 40)], ((10, 40),))
    assert downtime(site(*LAUNCH, guest(50, "halted")), second).periods == []


def test_a_vm_of_a_host_has_only_the_downtime_of_its_own_guest():
    def periods(*entries):
        sites = [site(*LAUNCH, *entries)]
        return downtime_of("db", sites, 100.0, Intentions(), unwatched={"db"}).periods

    assert periods(death(10)) == []
    assert periods(guest(10, "guest-hang")) == [(10, ENDLESS)]


def test_the_record_says_since_when_it_has_all_places(monkeypatch):
    monkeypatch.setattr(record_module, "KEPT_OUTAGES", 2)
    moves = [guest(at_s, None, f"h{at_s}", at_s) for at_s in (1, 2, 3)]
    assert site(*moves[:2]).record.detailed_since_s == -math.inf
    assert site(*moves).record.detailed_since_s == 2


def test_a_journal_has_the_obstacle_and_an_older_one_has_none():
    entry = guest(10, obstacle="port-down")
    assert entry_from_line(entry_to_line(entry)) == entry
    assert entry_from_line(b'["guest", 10, "h1", "db", 1, "h1", 1, 10, null]') == guest(10)


@pytest.mark.parametrize(
    ("entries", "at_s", "kind", "downtime_s"),
    [
        ([death(10), *RESTART], 29, FateKind.STILL_DOWN, 19),
        ([death(10), *RESTART], 30, FateKind.RESTARTED, 20),
        ([guest(10, "storage-wait"), guest(15)], 100, FateKind.CONTINUED, 5),
        (MOVE, 100, FateKind.PAUSED, 1),
    ],
)
def test_a_fate_is_as_of_an_instant(entries, at_s, kind, downtime_s):
    [fate] = fates_at(at_s, [downtime(site(*LAUNCH, *entries))], [])
    assert (fate.kind, fate.downtime_s) == (kind, downtime_s)


def down(vm, reason="no HA", until=None):
    return VmFate(vm, FateKind.STILL_DOWN, 60, 60, reason, until)


RESTARTED = VmFate("a", FateKind.RESTARTED, 37.2, 37.2)
CONTINUED = VmFate("b", FateKind.CONTINUED, 50, 12)


@pytest.mark.parametrize(
    ("fates", "words"),
    [
        ([], "no VM went down"),
        ([RESTARTED], "1 VM recovered within 37s"),
        ([CONTINUED], "1 VM recovered within 12s without a restart"),
        ([RESTARTED, CONTINUED], "2 VMs recovered within 37s, 1 of them by restarting"),
        ([down("x"), RESTARTED], "1 VM is still down: x (no HA); 1 VM recovered within 37s"),
        (
            [down("x", "booting"), *(down(f"w{n}") for n in range(5))],
            "6 VMs are still down: w0, w1, w2 and 2 more (no HA); x (booting)",
        ),
        (
            [down("x", until=Until.OPERATOR)],
            "1 VM is still down: x (no HA, until an operator intervenes)",
        ),
        (
            [down(name, name) for name in "abcde"],
            "5 VMs are still down: a (a); b (b); c (c); d (d); 1 more for other reasons",
        ),
        (
            [VmFate("m", FateKind.PAUSED, 0.1, 0.1)],
            "no VM went down; 1 VM paused for up to 100ms",
        ),
    ],
)
def test_words_count_all_vms(fates, words):
    assert format_fates(fates) == words


def test_a_forecast_has_the_same_reasons():
    reasons = {
        "x": reason_for(WaitCause.HA_OFF, key="clusters.ha"),
        "y": reason_for(WaitCause.NO_ROOM),
    }
    expected = "2 VMs would stay down: x (HA is off in the cluster); y (no host has room)"
    assert format_staying_down(reasons) == expected
