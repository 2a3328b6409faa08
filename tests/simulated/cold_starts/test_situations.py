"""Cold starts end as they do on the real platforms, and their accounts say why."""

import pytest

from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.words import cause_rows
from tests.support.availability.cold_starts import (
    CUT,
    H1_DIES,
    ONBOOT,
    SITUATIONS,
    account_of,
    causes_in,
    estate,
    simulate,
    vm,
)
from tests.support.plugins.seeded_tests import rest_at_night


@pytest.mark.parametrize("exact", [False, pytest.param(True, marks=pytest.mark.nightly)])
@pytest.mark.parametrize("name", rest_at_night(SITUATIONS))
def test_outcome_and_causes(tmp_path, name, exact):
    datacenter, fault, lost_s, causes = SITUATIONS[name]
    run = simulate(tmp_path, datacenter, [fault], exact=exact).run
    account = account_of(run)
    assert not run.violations
    assert causes_in(account) == causes
    assert account.is_open == (lost_s is None)
    assert lost_s is None or account.lost_s == pytest.approx(lost_s, abs=5)


@pytest.mark.parametrize(
    ("name", "cause", "after_s", "order"),
    [
        pytest.param(
            "HA gives up", WaitCause.START_TIMEOUT, 182, "start", marks=pytest.mark.nightly
        ),
        ("guest gives up", WaitCause.MISSED_NEEDS, 79, "reboot"),
    ],
)
def test_an_operator_brings_back_what_was_given_up(tmp_path, name, cause, after_s, order):
    datacenter, fault, *_ = SITUATIONS[name]
    orders = [{"at": 420, "do": f"vm {order} app"}]
    account = account_of(simulate(tmp_path, datacenter, [fault], orders=orders).run)
    given_up = next(phase for phase in account.phases if phase.cause is cause)
    assert given_up.from_s - fault["at"] == pytest.approx(after_s, abs=5)
    assert not account.is_open
    assert account.phases[-1].to_s - 420 == pytest.approx(21, abs=2)


def test_a_start_during_the_fencing_waits_for_it(tmp_path):
    datacenter, fault, *_ = SITUATIONS["HA gives up"]
    run = simulate(tmp_path, datacenter, [fault], orders=[{"at": 260, "do": "vm start app"}]).run
    assert not (run.violations or run.orders[0].problem)
    assert account_of(run).phases[-1].to_s == pytest.approx(70 + 180 + 125 + 20, abs=5)


@pytest.mark.parametrize("name", ["autostart too early", "HA gives up"])
@pytest.mark.parametrize("duration", rest_at_night([220, 480]))
def test_a_start_that_is_given_up_is_counted_and_reported_once(tmp_path, name, duration):
    datacenter, fault, *_ = SITUATIONS[name]
    evidence = simulate(tmp_path, datacenter, [fault], duration, expectations=["given_up == 0"])
    assert evidence.verdict.judgement == "fail"
    assert evidence.run.outcomes["given_up"] == 1
    assert [event.kind for event in evidence.run.events].count("vm.failover.gave-up") == 1


def test_the_epilogue_waits_until_a_start_is_given_up(tmp_path):
    datacenter, fault, *_ = SITUATIONS["autostart too early"]
    evidence = simulate(tmp_path, datacenter, [fault], 80, expectations=["given_up == 0"])
    assert evidence.verdict.judgement != "pass"


@pytest.mark.parametrize(("array_boot", "returns"), [(112, True), (128, False)])
def test_both_sides_of_the_restart_timeout(tmp_path, array_boot, returns):
    run = simulate(tmp_path, estate("proxmox", vm("app"), array_boot=array_boot), [CUT]).run
    assert account_of(run).is_open != returns


@pytest.mark.parametrize(("timeout", "returns"), [("never", True), ("130s", True), ("110s", False)])
def test_both_sides_of_the_autostart_timeout(tmp_path, timeout, returns):
    cluster = {"autostart_timeout": timeout}
    datacenter = estate("proxmox", vm("app", **ONBOOT), array_boot=180, cluster=cluster)
    account = account_of(simulate(tmp_path, datacenter, [CUT]).run)
    assert account.is_open != returns
    assert WaitCause.ARRAY_BOOT in {phase.cause for phase in account.phases}


@pytest.mark.parametrize("keys", rest_at_night([{}, {"fault_tolerance": True}]))
@pytest.mark.parametrize("fault", [H1_DIES | {"targets": ["h1", "h2"]}, CUT])
def test_the_time_counts_although_no_host_can_be_found_dead(tmp_path, fault, keys):
    datacenter = estate("vsphere", vm("app", **keys), cluster={"restart_timeout": "40s"})
    array_dies = {"kind": "array_crash", "at": 9, "lasts": 300, "targets": "nas"}
    run = simulate(tmp_path, datacenter, [array_dies, fault]).run
    assert not run.violations
    assert account_of(run).awaited[0].cause is WaitCause.START_TIMEOUT


def test_pools_never_count(tmp_path):
    pool = {"name": "tank", "like": "ceph", "hosts": "h*", "disks": "1TiB"}
    datacenter = estate("proxmox", vm("app", **ONBOOT), storage={"pools": [pool]})
    others_return_late = {"kind": "host_crash", "at": 9, "lasts": 300, "targets": ["h2", "h3"]}
    run = simulate(tmp_path, datacenter, [others_return_late, CUT], 600).run
    assert not account_of(run).is_open


@pytest.mark.parametrize("platform", rest_at_night(["none", "fusioncompute", "vsphere"]))
def test_a_power_cut_equals_its_three_faults(tmp_path, platform):
    datacenter = estate(platform, vm("app"), array_boot=90)
    parts = [
        {"kind": "vrm_crash"},
        {"kind": "array_crash", "targets": "nas"},
        {"kind": "host_crash", "targets": {"role": "host"}},
    ]
    one = account_of(simulate(tmp_path, datacenter, [CUT]).run)
    three = account_of(simulate(tmp_path, datacenter, [CUT | part for part in parts]).run)
    assert one.lost_s == pytest.approx(three.lost_s, abs=3)
    first = cause_rows(one)[0]
    assert (first.text(), first.seconds) == ("site lab down", pytest.approx(60, abs=1))


@pytest.mark.parametrize("name", rest_at_night(["slow array", "delayed autostart", "cycle"]))
@pytest.mark.parametrize("second_at", rest_at_night([100, 140]))
def test_a_second_power_cut_begins_all_boots_anew(tmp_path, name, second_at):
    datacenter, fault, lost_s, _ = SITUATIONS[name]
    run = simulate(tmp_path, datacenter, [fault, fault | {"at": second_at}], 600).run
    account = account_of(run)
    assert not run.violations
    assert account.is_open == (lost_s is None)
    assert lost_s is None or account.lost_s == pytest.approx(lost_s + second_at - 10, abs=5)
    assert cause_rows(account)[0].seconds == pytest.approx(120, abs=2)


def test_a_second_power_cut_begins_the_restart_timeout_anew(tmp_path):
    """Hosts are up at 130 s and at 290 s, and the array comes 50 s after them."""
    datacenter = estate("proxmox", vm("app"), array_boot=110)
    run = simulate(tmp_path, datacenter, [CUT, CUT | {"at": 170}], 520).run
    assert (run.outcomes["given_up"], account_of(run).is_open) == (0, False)


def test_a_long_lease_lasts_as_long_as_it_is_written(tmp_path):
    datacenter = estate("none", vm("app"))
    datacenter["storage"]["lease"] = "240s"
    account = account_of(simulate(tmp_path, datacenter, [H1_DIES], 300).run)
    assert account.lost_s == pytest.approx(240 + 20, abs=5)


def test_an_autostart_waits_for_a_late_array_and_names_it(tmp_path):
    hosts_die = {"kind": "host_crash", "at": 10, "lasts": 30, "targets": {"role": "host"}}
    array_dies = {"kind": "array_crash", "at": 10, "lasts": 390, "targets": "nas"}
    run = simulate(tmp_path, estate("none", vm("app", **ONBOOT)), [hosts_die, array_dies]).run
    longest = max(cause_rows(account_of(run)), key=lambda row: row.seconds)
    assert (longest.phase.cause, longest.subjects) == (WaitCause.NO_STORAGE, ("nas",))
    assert not account_of(run).is_open


def test_both_nodes_of_an_array_boot(tmp_path):
    datacenter, fault, lost_s, _ = SITUATIONS["slow array"]
    paired = datacenter | {"storage": datacenter["storage"] | {"standby": True}}
    account = account_of(simulate(tmp_path, paired, [fault]).run)
    assert lost_s <= account.lost_s <= lost_s + 10
    assert "array-boot" in causes_in(account)


def test_a_step_waits_ten_minutes_at_most(tmp_path):
    vms = vm("db", restart_priority="high", pinned_to="h1"), vm("app")
    datacenter = estate("vsphere", *vms, cluster={"restart_in_steps": True})
    account = account_of(simulate(tmp_path, datacenter, [H1_DIES], 720).run)
    step = cause_rows(account)[1]
    assert (step.phase.wait.key, step.seconds) == (
        "clusters.restart_in_steps",
        pytest.approx(600, abs=2),
    )


def test_a_long_wait_for_needs_counts_skipped_time(tmp_path):
    vms = vm("db", ha=False), vm("app", boot_needs="db", boot_needs_timeout="2h")
    run = simulate(tmp_path, estate("vsphere", *vms), [H1_DIES], "3h").run
    waited = cause_rows(account_of(run))[2]
    assert (waited.phase.cause, waited.seconds) == (
        WaitCause.BOOT_NEEDS,
        pytest.approx(7200, abs=3),
    )


def test_a_reboot_with_met_needs_is_no_failure(tmp_path):
    datacenter = SITUATIONS["guest waits"].datacenter
    run = simulate(tmp_path, datacenter, [], 60, orders=[{"at": 5, "do": "vm reboot app"}]).run
    assert not run.guest_outages
    assert account_of(run).lost_s == pytest.approx(5 + 20, abs=3)


#: The datacenter, its fault, and the verdict on a limit that is longer than the run.
OPEN_OUTAGES = {
    "given up": (*SITUATIONS["HA gives up"][:2], "fail"),
    "no HA": (estate("vsphere", vm("app", ha=False)), H1_DIES, "fail"),
    "autostart after a repair": (estate("vsphere", vm("app", **ONBOOT)), H1_DIES, "inconclusive"),
    "boot": (estate("vsphere", vm("app", 400)), H1_DIES, "inconclusive"),
}


@pytest.mark.parametrize("name", rest_at_night(OPEN_OUTAGES))
def test_an_outage_that_needs_an_operator_breaks_any_limit(tmp_path, name):
    datacenter, fault, judgement = OPEN_OUTAGES[name]
    limits = ["service_lost_s <= 1h", "downtime_s of app <= 1h", "longest_gap_s <= 1h"]
    evidence = simulate(tmp_path, datacenter, [fault], 220, expectations=limits)
    assert [finding.judgement for finding in evidence.verdict.findings] == [judgement] * 3


@pytest.mark.parametrize("order", rest_at_night(["start", "stop"]))
@pytest.mark.parametrize("at", rest_at_night([260, 400]))
def test_a_start_that_was_given_up_counts_after_an_order_too(tmp_path, order, at):
    datacenter, fault, *_ = SITUATIONS["HA gives up"]
    orders = [{"at": at, "do": f"vm {order} app"}]
    assert simulate(tmp_path, datacenter, [fault], orders=orders).run.outcomes["given_up"] == 1


@pytest.mark.parametrize("at", rest_at_night([2.5, 5.6]))
def test_the_boot_of_a_host_lasts_from_the_power_until_it_has_its_quorum(tmp_path, at):
    datacenter = estate("proxmox", vm("app", host="h3", **ONBOOT, autostart_delay="3m"))
    run = simulate(tmp_path, datacenter, [CUT | {"at": at}], 150).run
    causes = [phase.cause for phase in account_of(run).phases]
    assert causes == [WaitCause.SITE_DOWN, WaitCause.HOST_BOOT, WaitCause.START_DELAY]
    assert all(wait.to_s < at + 65 for wait in run.waits if wait.cause is WaitCause.HA_OFF)


@pytest.mark.parametrize("like", rest_at_night(["vsan", "ceph"]))
def test_a_pool_whose_hosts_boot_is_not_blamed(tmp_path, like):
    pool = {"name": "tank", "like": like, "hosts": "h*", "disks": "1TiB"}
    datacenter = estate("vsphere", vm("app"), storage={"pools": [pool]})
    run = simulate(tmp_path, datacenter, [CUT], 180).run
    assert causes_in(account_of(run)) == "site-down host-boot guest-boot"


def test_a_step_is_not_blamed_while_the_array_boots(tmp_path):
    vms = vm("db", 90, restart_priority="high"), vm("app")
    datacenter = estate("vsphere", *vms, array_boot=120, cluster={"restart_in_steps": True})
    run = simulate(tmp_path, datacenter, [CUT, CUT | {"at": 250}], 600).run
    seconds = {row.phase.cause: row.seconds for row in cause_rows(account_of(run))}
    assert seconds[WaitCause.ARRAY_BOOT] == pytest.approx(2 * 120, abs=5)


@pytest.mark.parametrize(
    ("boots_s", "awaited"), rest_at_night([((5, 40, 70), "h2"), ((40, 5, 70), "h1")])
)
def test_a_host_that_is_up_first_waits_for_the_boot_of_a_majority(tmp_path, boots_s, awaited):
    hosts = [
        {"name": f"h{number}", "cores": 8, "memory": "32GiB", "boot": boot_s}
        for number, boot_s in enumerate(boots_s, 1)
    ]
    datacenter = estate("proxmox", vm("app", **ONBOOT), hosts=hosts)
    account = account_of(simulate(tmp_path, datacenter, [CUT], 150).run)
    assert causes_in(account) == "site-down host-boot guest-boot"
    (boot,) = (phase for phase in account.phases if phase.cause is WaitCause.HOST_BOOT)
    assert boot.wait.subject == awaited
    assert boot.to_s - boot.from_s == pytest.approx(40, abs=5)
