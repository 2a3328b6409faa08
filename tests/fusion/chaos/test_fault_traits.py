"""The traits of faults: each question, with all kinds for which the answer is yes."""

from collections.abc import Callable

import pytest

from fusion.chaos.faults.kinds import Extent, FailureMode, FaultKind, FaultSpec, PartyRole, spec_of
from fusion.chaos.faults.management import can_affect_management
from fusion.programs.not_applied import EFFECTS_OF_FAULTS

MODES = {
    FailureMode.POWER_LOSS: "host_crash power_off reboot site_loss",
    FailureMode.CRASH: "vrm_crash vrm_node_crash array_crash array_node_crash gateway_crash "
    "guest_crash",
    FailureMode.HANG: "host_hang vrm_hang vrm_node_hang array_hang array_node_hang gateway_hang "
    "guest_hang",
    FailureMode.MACHINE_LOSS: "node_loss vrm_node_loss array_node_loss",
    FailureMode.DATA_LOSS: "disk_loss",
    FailureMode.NO_SPACE: "full_datastore",
    FailureMode.DISCONNECTION: "partition uplink_down switch_down site_partition",
    FailureMode.DEGRADED_NETWORK: "slow_link lossy_link bandwidth flapping slow_uplink "
    "uplink_flapping mtu_mismatch",
    FailureMode.EXTRA_LOAD: "load_burst guest_memory_hog guest_network_hog",
    FailureMode.SLOWDOWN: "slow_host late_ports",
    FailureMode.WRONG_SETTING: "clock_offset lost_limits closed_port wrong_vlan blocked_clients",
    FailureMode.UNKNOWN: "",
}

TRAITS = {
    "cuts_links": "partition",
    "of_links_or_uplinks": "partition slow_link lossy_link bandwidth flapping uplink_down "
    "uplink_flapping slow_uplink switch_down late_ports mtu_mismatch",
    "keeps_hosts_off": "host_crash power_off",
    "reboots_hosts": "reboot",
    "hangs_process": "host_hang vrm_hang vrm_node_hang array_hang array_node_hang gateway_hang",
    "kills_server": "vrm_crash vrm_node_crash vrm_node_loss array_crash array_node_crash "
    "array_node_loss gateway_crash",
    "breaks_guest": "guest_crash guest_hang",
    "stops_array": "array_crash array_hang",
    "destroys_host_disks": "disk_loss",
    "destroys_node_disk": "vrm_node_loss array_node_loss",
    "model_only": "slow_host clock_offset load_burst guest_network_hog",
    "only_target": "vrm_crash vrm_hang gateway_crash gateway_hang site_loss",
}


def kinds_where(question: Callable[[FaultSpec], object]) -> set[str]:
    return {kind.value for kind in FaultKind if question(kind.spec)}


@pytest.mark.parametrize("mode", FailureMode)
def test_each_failure_mode_has_its_kinds(mode: FailureMode) -> None:
    assert kinds_where(lambda spec: spec.mode is mode) == set(MODES[mode].split())


@pytest.mark.parametrize("trait", TRAITS)
def test_each_trait_has_its_kinds(trait: str) -> None:
    assert kinds_where(lambda spec: getattr(spec, trait)) == set(TRAITS[trait].split())


def test_three_kinds_stop_more_hosts_than_their_targets() -> None:
    extents = {kind.value: kind.spec.extent for kind in FaultKind}
    wider = {kind: extent for kind, extent in extents.items() if extent is not Extent.TARGET}
    assert wider == {
        "host_hang": Extent.PROCESS,
        "node_loss": Extent.MACHINE,
        "site_loss": Extent.SITE,
    }


def test_a_fault_of_links_does_not_strike_only_one_of_its_roles() -> None:
    of_arrays = kinds_where(lambda spec: spec.targets_only(PartyRole.ARRAY, PartyRole.DATASTORE))
    assert of_arrays == {"array_crash", "array_hang", "full_datastore"}


def test_a_fault_causes_its_mode_only_for_its_role() -> None:
    assert kinds_where(lambda spec: spec.causes(FailureMode.HANG, PartyRole.VM)) == {"guest_hang"}


def test_only_a_stopped_or_isolated_vrm_can_take_management_down() -> None:
    assert set(filter(can_affect_management, FaultKind)) == {"vrm_crash", "vrm_hang", "partition"}


def test_each_kind_that_programs_do_not_notice_has_a_clause_for_reports() -> None:
    assert kinds_where(lambda spec: spec.model_only) <= EFFECTS_OF_FAULTS.keys()


def test_a_kind_in_a_record_has_the_traits_of_the_table() -> None:
    assert all(spec_of(kind.value) is kind.spec for kind in FaultKind)


def test_a_kind_of_another_version_has_no_traits() -> None:
    spec = spec_of("flood")
    assert spec.mode is FailureMode.UNKNOWN
    assert spec.extent is Extent.TARGET
    assert not spec.targets_only(*PartyRole)
    assert not any(getattr(spec, trait) for trait in (*TRAITS, "stops_vms", "stops_target"))
