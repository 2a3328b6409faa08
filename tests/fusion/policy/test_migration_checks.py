"""Conditions of a migration, one by one, and the text of refusals."""

from __future__ import annotations

import math
from dataclasses import replace

import pytest

from fusion.hosts.cpu_models import has_all_of
from fusion.hosts.states import HostState
from fusion.policy.migration_checks import check, refusal, settings_fault
from fusion.policy.migration_facts import HostFacts, VmFacts
from fusion.settings.migration import AdaptiveRate, MigrationSettings
from fusion.settings.vnics import VnicKind
from fusion.spec import GIB, ClusterSpec, CpuQos, HostSpec, Vnic
from fusion.vms.states import VmState
from tests.support.migration.migration_facts import PRODUCTION, a_host, a_vm, with_spec

SOURCE = a_host("cna-1").spec
THERE = a_host("cna-2", used_gib=14)
SETTINGS = MigrationSettings()


def failing(
    vm: VmFacts,
    destination: HostFacts = THERE,
    *,
    source: HostSpec = SOURCE,
    cluster: ClusterSpec = PRODUCTION,
    settings: MigrationSettings = SETTINGS,
) -> dict[str, str]:
    """Return the reasons of the failed checks, by their names."""
    checks = check(vm, source, destination, cluster, settings)
    assert all(bool(check.reason) != check.passed for check in checks)
    return {check.name: check.reason for check in checks if not check.passed}


def test_a_running_vm_goes_where_it_just_fits() -> None:
    checks = check(a_vm(), SOURCE, THERE, PRODUCTION, SETTINGS)
    assert all(check.passed for check in checks)
    assert refusal(checks) == ""
    names = [check.name for check in checks]
    assert names[:5] == ["state", "pinned", "volumes", "gpu", "settings"]
    assert names[5:9] == ["destination", "cluster", "host", "storage"]
    assert names[9:] == ["cpu-model", "network", "rules", "cores", "memory", "cpu"]


STATES = [
    (VmState.STOPPED, "is stopped, and only running VMs can migrate; start it first"),
    (VmState.HIBERNATED, "is hibernated, and only running VMs can migrate; start it first"),
    (VmState.PAUSED, "is paused; resume it first"),
    (VmState.MIGRATING, "is migrating; wait for the migration to finish, or cancel it"),
    (VmState.STARTING, "is starting; wait until it is running"),
    (VmState.REBOOTING, "is rebooting; wait until it is running"),
    (VmState.DELETING, "is deleting; wait until it is running"),
]


@pytest.mark.parametrize(("state", "reason"), STATES)
def test_only_running_vms_migrate(state: VmState, reason: str) -> None:
    assert failing(replace(a_vm(), state=state)) == {"state": f"VM web-1 {reason}"}


@pytest.mark.parametrize("state", list(VmState))
def test_no_state_but_running_passes(state: VmState) -> None:
    assert ("state" in failing(replace(a_vm(), state=state))) is (state is not VmState.RUNNING)


def test_a_vm_of_a_silent_host_is_not_migrated() -> None:
    reason = failing(replace(a_vm(), state=VmState.UNKNOWN))["state"]
    assert reason == "VM web-1 is on a host that is not responding; wait until the host is back"


@pytest.mark.parametrize("state", [VmState.RUNNING, VmState.PAUSED])
def test_a_vm_that_its_host_froze_is_not_migrated(state: VmState) -> None:
    vm = replace(a_vm(), state=state, frozen="its lease has expired")
    assert failing(vm)["state"] == (
        "VM web-1 is frozen by its host because its lease has expired; wait until it resumes"
    )


@pytest.mark.parametrize(
    ("vm", "name", "says"),
    [
        (a_vm(pinned_to="cna-1"), "pinned", "VM web-1 is pinned to cna-1; unpin it"),
        (a_vm(pinned_to="cna-2"), "pinned", "VM web-1 is pinned to cna-2; unpin it"),
        (a_vm(volumes=()), "volumes", "VM web-1 has no volumes, so no array can decide"),
        (a_vm(gpu="A100"), "gpu", "VM web-1 has a passthrough A100 GPU"),
        (
            a_vm(cluster="test"),
            "cluster",
            "cna-2 is in cluster production, but VM web-1 is in test",
        ),
        (a_vm(vcpus=9), "cores", "cna-2 has 8 CPUs, but VM web-1 has 9 vCPUs"),
        (a_vm(gib=3), "memory", "cna-2 has 2 GiB of memory left, but VM web-1 needs 3 GiB"),
    ],
)
def test_conditions_of_the_vm(vm: VmFacts, name: str, says: str) -> None:
    reasons = failing(vm)
    assert list(reasons) == [name]
    assert reasons[name].startswith(says)
    assert "; " in reasons[name], "there is a way out"


@pytest.mark.parametrize(
    ("destination", "name", "says"),
    [
        (a_host("cna-1"), "destination", "VM web-1 is already on cna-1; choose another host"),
        (replace(THERE, state=HostState.MAINTENANCE), "host", "cna-2 is in maintenance"),
        (replace(THERE, state=HostState.DISCONNECTED), "host", "cna-2 is disconnected"),
        (replace(THERE, state=HostState.POWERED_OFF), "host", "cna-2 is powered-off"),
        (replace(THERE, withdrawn=True), "host", "cna-2 is being taken out of service"),
        (replace(THERE, spare=True), "host", "cna-2 is reserved for failovers"),
        (replace(THERE, missed=("san-1",)), "storage", "cna-2 can't reach san-1, which VM"),
    ],
)
def test_conditions_of_the_destination(destination: HostFacts, name: str, says: str) -> None:
    reasons = failing(a_vm(), destination)
    assert list(reasons) == [name]
    assert reasons[name].startswith(says)


def test_an_overcommitted_host_has_nothing_left() -> None:
    assert "has 0 B of memory left" in failing(a_vm(), a_host("cna-2", used_gib=20))["memory"]


def test_a_reservation_must_fit_beside_those_that_are_there() -> None:
    vm = a_vm(cpu=CpuQos(shares=2000, reservation_mhz=1500.0))
    fits = replace(THERE, cpu_reserved_mhz=20_000.0 - 1500.0)
    assert failing(vm, fits) == {}
    assert failing(vm, replace(fits, cpu_reserved_mhz=18_600.0))["cpu"].startswith(
        "cna-2 has 1.4 GHz unreserved, but VM web-1 reserves 1.5 GHz"
    )


def test_a_vm_needs_all_its_networks() -> None:
    vm = a_vm(vnics=(Vnic("front"), Vnic("back"), Vnic("back")))
    assert failing(vm) == {}, "a host of which none are said is attached to all"
    assert failing(vm, with_spec(THERE, networks=("front", "back"))) == {}
    reason = failing(vm, with_spec(THERE, networks=("front", "other")))["network"]
    assert reason.startswith("cna-2 is not attached to back, where VM web-1 has NICs")


@pytest.mark.parametrize("kind", list(VnicKind))
def test_network_cards_of_all_kinds_migrate(kind: VnicKind) -> None:
    assert failing(a_vm(vnics=(Vnic("front", kind),))) == {}


def test_a_refusal_gives_one_reason_and_names_the_others() -> None:
    vm = replace(a_vm(gpu="A100"), state=VmState.PAUSED)
    checks = check(vm, SOURCE, replace(THERE, spare=True), PRODUCTION, SETTINGS)
    assert refusal(checks) == "VM web-1 is paused; resume it first (also failed: gpu, host)"


# --- settings


@pytest.mark.parametrize(
    ("settings", "says"),
    [
        (MigrationSettings(downtime_s=0.0), "a downtime of 0 s is too short"),
        (MigrationSettings(downtime_s=-1.0), "a downtime of -1 s"),
        (MigrationSettings(downtime_s=math.nan), "a downtime of nan s"),
        (MigrationSettings(downtime_s=math.inf), "a downtime of inf s"),
        (
            MigrationSettings(compression_threads=0),
            "the number of compression threads must be at least 1, not 0",
        ),
        (MigrationSettings(rounds=0), "the number of rounds must be at least 1, not 0"),
        (MigrationSettings(sent_share=0.0), "a sent share of 0 is too small"),
        (MigrationSettings(sent_share=math.nan), "a sent share of nan"),
        (
            MigrationSettings(rate=AdaptiveRate(0.0, 5e7, 5e8)),
            "a rate starting at 0 bit/s in steps of",
        ),
        (MigrationSettings(rate=AdaptiveRate(1e8, -1.0, 5e8)), "a rate starting at 100 Mbit/s"),
        (MigrationSettings(rate=AdaptiveRate(1e8, math.nan, 5e8)), "a rate starting at 100 Mbit/s"),
        (MigrationSettings(rate=AdaptiveRate(1e8, 5e7, math.nan)), "the rate's floor"),
        (
            MigrationSettings(rate=AdaptiveRate(6e8, 5e7, 5e8)),
            "the rate's floor (600 Mbit/s) is above its ceiling (500 Mbit/s)",
        ),
    ],
)
def test_invalid_settings_are_reported(settings: MigrationSettings, says: str) -> None:
    assert settings_fault(settings).startswith(says)
    assert failing(a_vm(), settings=settings) == {"settings": settings_fault(settings)}


def test_the_rate_of_the_paper_is_in_order() -> None:
    assert settings_fault(MigrationSettings(rate=AdaptiveRate(1e8, 5e7, 5e8))) == ""


# --- processors


@pytest.mark.parametrize(
    ("generation", "required", "has"),
    [
        ("skylake", "skylake", True),
        ("Sky Lake", "skylake", True),
        ("cascadelake", "Skylake", True),
        ("haswell", "skylake", False),
        ("milan", "rome", True),
        ("rome", "milan", False),
        ("milan", "haswell", False),
        ("kunpeng-920", "Kunpeng 916", True),
        ("cooperlake", "skylake", False),  # an unknown generation
        ("cooperlake", "Cooper Lake", True),
        ("skylake", "", False),
        ("", "skylake", False),
    ],
)
def test_generations_follow_each_other(generation: str, required: str, has: bool) -> None:
    assert has_all_of(generation, required) is has


@pytest.mark.parametrize(
    ("here", "there", "baseline", "passes"),
    [
        ("", "", "", True),
        ("", "", "haswell", True),  # no generation is known
        ("skylake", "skylake", "", True),
        ("skylake", "icelake", "", True),
        ("icelake", "skylake", "", False),
        ("skylake", "milan", "", False),
        ("skylake", "", "", False),
        ("icelake", "skylake", "haswell", True),
        ("icelake", "haswell", "haswell", True),
        ("icelake", "sandybridge", "haswell", False),
        ("sandybridge", "icelake", "haswell", False),
        ("icelake", "", "haswell", False),
        ("g5", "g5", "g5", True),
        ("g5", "g6", "g5", False),
    ],
)
def test_processors_must_go_together(here: str, there: str, baseline: str, passes: bool) -> None:
    source = replace(SOURCE, cpu_generation=here)
    destination = with_spec(THERE, cpu_generation=there)
    cluster = replace(PRODUCTION, cpu_baseline=baseline)
    reasons = failing(a_vm(), destination, source=source, cluster=cluster)
    assert ("cpu-model" not in reasons) is passes


@pytest.mark.parametrize(
    ("started", "passes"), [("broadwell", True), ("icelake", False), ("", False)]
)
def test_a_guest_needs_the_cpus_of_its_power_on_if_these_are_known(
    started: str, passes: bool
) -> None:
    source = replace(SOURCE, cpu_generation="icelake")
    destination = with_spec(THERE, cpu_generation="skylake")
    reasons = failing(replace(a_vm(), started_cpu=started), destination, source=source)
    assert ("cpu-model" not in reasons) is passes


def test_a_baseline_names_the_host_that_is_below_it() -> None:
    cluster = replace(PRODUCTION, cpu_baseline="haswell")
    old = replace(SOURCE, cpu_generation="ivybridge")
    there = with_spec(THERE, cpu_generation="skylake")
    reason = failing(a_vm(), there, source=old, cluster=cluster)["cpu-model"]
    assert reason == (
        "cna-1's CPUs (ivybridge) don't meet cluster production's haswell baseline; choose "
        "another host, or lower the baseline"
    )


def test_memory_of_dom0_is_not_for_vms() -> None:
    roomy = a_host("cna-2", gib=4)
    assert failing(a_vm(gib=4), roomy) == {}
    default_dom0 = HostSpec("cna-2", "production", "r1", 1, 8, 2500.0, 4 * GIB)
    assert list(failing(a_vm(gib=4), HostFacts(default_dom0))) == ["memory"]
