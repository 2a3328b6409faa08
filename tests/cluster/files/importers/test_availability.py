"""Platforms, HA settings and states in exports: each is applied, or named."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.importers.importing import import_export
from cluster.files.importers.totals import warnings
from cluster.files.importers.trace_draft import draft
from fusion.availability.timers import timers_of
from fusion.hosts.automatic_packing import packed
from fusion.settings.platforms import PLATFORMS
from fusion.spec import Datacenter
from fusion.units import GIB
from tests.cluster.files.importers.exports import proxmox_export, sheet, vsphere_export

ON, OFF = "vmMonitoringOnly", "vmMonitoringDisabled"


def imported(source: Path, platform: str | None = None) -> tuple[Datacenter, str]:
    """Return the datacenter, and the sentences on what was left out or assumed."""
    file, text = source.parent / "estate.yaml", import_export(source, platform=platform).text
    file.write_text(text, encoding="utf-8")
    found = load(str(file))
    assert timers_of(found) in text
    return found, "\n".join(line for line in text.splitlines() if line.startswith("#"))


@pytest.mark.parametrize(
    ("cluster", "vm", "expected"),
    [
        ({}, {}, (True, "medium", "leave")),
        ({"Restart Priority": "low", "VM Monitoring": ON}, {}, (True, "low", "restart")),
        ({"VM Monitoring": ON}, {"HA VM Monitoring": OFF}, (True, "medium", "leave")),
        ({"HA enabled": False}, {"HA VM Monitoring": ON}, (True, "medium", "leave")),
        (
            {"Restart Priority": "disabled"},
            {"HA Restart Priority": "High"},
            (True, "high", "leave"),
        ),
        (
            {"Restart Priority": "disabled"},
            {"HA Restart Priority": "clusterRestartPriority"},
            (False, "medium", "leave"),
        ),
        ({}, {"DAS protection": False}, (False, "medium", "leave")),
        ({}, {"DAS protection": False, "Powerstate": "poweredOff"}, (True, "medium", "leave")),
    ],
)
def test_vms_inherit_from_their_cluster(tmp_path, cluster, vm, expected):
    found, said = imported(vsphere_export(tmp_path, [vm], cluster))
    spec = found.vms[0].spec
    assert (spec.ha, spec.restart_priority.name.lower(), spec.on_guest_fault) == expected
    assert found.platform == "vsphere"
    assert "Left out" not in said


@pytest.mark.parametrize(
    ("cluster", "vms", "expected"),
    [
        ({"Isolation Response": "powerOff"}, ["", "clusterIsolationResponse"], (True, "stop")),
        ({"Isolation Response": "none"}, ["powerOff", "powerOff"], (True, "stop")),
        ({"Isolation Response": "none"}, ["powerOff", ""], (True, "leave-running")),
        ({"Host monitoring": "disabled"}, ["powerOff"], (False, "leave-running")),
    ],
)
def test_a_cluster_has_one_isolation_response(tmp_path, cluster, vms, expected):
    rows = [{"HA Isolation Response": each} for each in vms]
    (found,) = imported(vsphere_export(tmp_path, rows, cluster))[0].clusters
    assert (found.ha, found.isolation_response) == expected


@pytest.mark.parametrize(
    ("cluster", "vm", "words"),
    [
        ({"AdmissionControlEnabled": True}, {}, "(c): admission control"),
        ({"Max Failures": 3, "vClusterMinUpTime": 9}, {}, "(c): Max Failures; vClusterMinUpTime"),
        ({"Isolation Response": "melt"}, {}, "value 'melt' for Isolation Response"),
        ({}, {"FT State": "running"}, "(vm1): FT State"),
        ({}, {"HA Isolation Response": "powerOff"}, "(vm1): an HA Isolation Response that differs"),
        ({}, {"Powerstate": "unknown"}, "'unknown' is treated as stopped: 1 VM (vm1)"),
        ({}, {"Powerstate": ""}, "a missing state is treated as stopped"),
    ],
)
def test_other_settings_are_named(tmp_path, cluster, vm, words):
    assert words in imported(vsphere_export(tmp_path, [vm, {}], cluster))[1]


@pytest.mark.parametrize(
    ("vm", "start", "words"),
    [
        ({"Powerstate": "Powered_On "}, True, ""),
        ({"Connection state": "inaccessible"}, True, "'inaccessible' is treated as running"),
        ({"Connection state": "Orphaned "}, False, "'Orphaned' is treated as stopped"),
        (
            {"Cluster rule(s)": "Anti Affinity", "Cluster rule name(s)": '"a,b"'},
            True,
            "cluster rules",
        ),
        ({"Cluster rule(s)": "VM/Host", "Cluster rule name(s)": "a"}, True, "kind 'vm/host'"),
    ],
)
def test_odd_states_and_rules_of_vms_are_read_or_named(tmp_path, vm, start, words):
    found, said = imported(vsphere_export(tmp_path, [vm], {}))
    assert (found.vms[0].start, words in said) == (start, True)


def test_reservations_are_kept_while_they_fit_when_raised(tmp_path):
    rows = [{"VM": f"vm{k}", "Reservation": 1024 * k} for k in (1, 2, 3)]
    memory = sheet([*rows, {"VM": "vm4", "Memory Reservation Locked To Max": True}])
    found, said = imported(vsphere_export(tmp_path, [{}] * 4, {}, vMemory=memory))
    assert [vm.spec.memory_reservation_bytes // GIB for vm in found.vms] == [0, 2, 3, 24]
    assert "(vm1): memory reservations that don't fit" in said
    assert "are raised to 70 % of the VM's memory: 2 VMs" in said


@pytest.mark.parametrize("autonomy", [False, True])
def test_fusioncompute_has_states_of_hosts_and_host_autonomy(tmp_path, autonomy):
    size = {"Cluster": "c", "CPU Cores": 8, "Memory Total (MB)": 65536}
    states = enumerate(("Normal", "poweroff", "odd", "Unknown "), start=1)
    hosts = sheet([{"Host Name": f"h{k}", "Status": state, **size} for k, state in states])
    cluster = {"Ha Res Setting - Is Ha Host Autonomy": autonomy}
    found, said = imported(vsphere_export(tmp_path, [{}], cluster, vHost=hosts))
    assert (found.platform, found.manager.needed_for_ha) == ("fusioncompute", not autonomy)
    assert [host.start for host in found.hosts] == [True, False, True, False]
    assert "'odd' is treated as running" in said


@pytest.mark.parametrize(
    ("status", "hastate", "expected"),
    [
        ("Running", "Started", (True, True, False)),
        ("running ", "Ignored ", (True, False, False)),
        ("stopped", "stopped", (False, True, False)),
        ("running", "request_stop", (True, False, True)),
        ("running", "error", (True, False, True)),
        ("running", "odd", (True, True, True)),
        ("prelaunch", None, (False, False, True)),
    ],
)
def test_states_of_proxmox_are_read_or_named(tmp_path, status, hastate, expected):
    source = proxmox_export(tmp_path, [{"status": status, "hastate": hastate}], ["online"])
    found, said = imported(source)
    assert (found.vms[0].start, found.vms[0].spec.ha, "(vm1)" in said) == expected


@pytest.mark.parametrize(
    ("on", "off", "quorum", "warned"),
    [(3, 0, True, False), (2, 0, True, True), (2, 1, True, True), (2, 2, False, False)],
)
def test_the_quorum_needs_a_majority_online(tmp_path, on, off, quorum, warned):
    source = proxmox_export(tmp_path, [{}], ["online"] * on + ["Offline"] * off)
    found, said = imported(source)
    assert (found.clusters[0].quorum is not None, "quorum: false" in said) == (quorum, not quorum)
    assert any(warnings(import_export(source).inventory)) == warned
    assert imported(source, "none")[0].platform == "none"
    for platform in PLATFORMS:
        load(str(tmp_path / "estate.yaml"), replaced={"platform": platform})


@pytest.mark.parametrize(("state", "votes"), [(" Online", True), ("unknown", False), ("?", False)])
def test_only_a_node_that_is_online_votes(tmp_path, state, votes):
    source = proxmox_export(tmp_path, [{"type": "QEMU "}], ["online", "online", state])
    found, said = imported(source)
    assert (found.hosts[2].start, repr(state) not in said, len(found.vms)) == (votes, votes, 1)
    assert any(warnings(import_export(source).inventory)) != votes


@pytest.mark.parametrize(
    ("platform", "nodes", "shared"), [("vsphere", 16, 1), ("vsphere", 17, 2), ("proxmox", 17, 1)]
)
def test_hosts_share_processes_only_in_a_live_launch(tmp_path, platform, nodes, shared):
    found, _ = imported(proxmox_export(tmp_path, [{}], ["online"] * nodes), platform)
    assert (found.hosts_per_actor, packed(found).hosts_per_actor) == (1, shared)


@pytest.mark.parametrize(("platform", "lease_s"), [("none", 2700), ("vsphere", 30)])
def test_traces_have_rare_heartbeats_only_without_a_platform(tmp_path, platform, lease_s):
    (traces := tmp_path / "traces").mkdir()
    (traces / "web").write_text("10\n20\n")
    made = draft(traces, file := tmp_path / "estate.yaml", platform)
    file.write_text(made.text)
    found = load(str(file))
    assert (found.lease_s, timers_of(found)) == (lease_s, made.timers)
