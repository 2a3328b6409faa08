"""Faults that come before the VRM knows of the last change, and ends that do."""

import json

import pytest

from tests.released.interfaces import fusion

HOSTS = [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}]
VMS = [
    {"name": f"db-{it}", "vcpus": 1, "memory": "1GiB", "boot": "2s", "initial_host": f"h{it}"}
    for it in (1, 2)
]
NO_VRM = {"kind": "vrm_crash", "at": "1s", "lasts": "20s"}
CRASH = {"kind": "host_crash", "at": "3s", "lasts": "8s", "targets": "h1"}


def run(folder, faults, **datacenter):
    (folder / "dc.yaml").write_text(json.dumps({"hosts": HOSTS, "vms": VMS} | datacenter))
    experiment = {"question": "Q?", "datacenter": "dc.yaml", "duration": "30s", "faults": faults}
    (folder / "x.yaml").write_text(json.dumps(experiment | {"hypotheses": ["vrm_up = 1"]}))
    code, output = fusion("chaos", "run", str(folder / "x.yaml"), "--json")
    assert code != 2, output
    return code, json.loads(output)["run"]["faults"][-1]["targets"]


def crash_host_of(name):
    return {"kind": "host_crash", "at": "15s", "targets": {"host_of": name}}


@pytest.mark.parametrize(
    ("earlier", "host"),
    [
        ([NO_VRM], "h1"),
        ([NO_VRM, CRASH], "h2"),
        ([{"kind": "partition", "at": "14s", "targets": "h1"}], "h2"),
        ([{"kind": "host_hang", "at": "14s", "targets": "h1"}], "h2"),
    ],
)
def test_a_fault_follows_a_protected_vm_to_its_standby(earlier, host, tmp_path):
    vms = [VMS[0] | {"fault_tolerance": True}]
    assert run(tmp_path, [*earlier, crash_host_of("db-1")], vms=vms) == (0, [host])


@pytest.mark.parametrize(
    ("earlier", "expected"),
    [([NO_VRM], (0, ["h1"])), ([CRASH], (0, ["h2"])), ([NO_VRM, CRASH], (3, []))],
)
def test_a_fault_does_not_strike_a_former_active_member(earlier, expected, tmp_path):
    clusters = [{"name": "orders", "vms": "db-*"}]
    assert run(tmp_path, [*earlier, crash_host_of("orders")], guest_clusters=clusters) == expected


@pytest.mark.parametrize(("at", "code"), [("25.5s", 0), ("26.5s", 3)])
def test_a_crash_just_before_the_end_proves_nothing(at, code, tmp_path):
    assert run(tmp_path, [{"kind": "host_crash", "at": at, "targets": "h1"}]) == (code, ["h1"])
