"""Every mistake in a file is reported with its line, and a misplaced key with its place."""

from __future__ import annotations

import pickle
import re
from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from cluster.tools.chaos import file as experiment_file

HOSTS = "hosts:\n  - {name: h, cores: 8, memory: 64GiB}\n"
EXPERIMENT = """\
question: Well?
datacenter: dc.yaml
duration: 1m
faults:
  - {kind: host_crash, lasts: 9s, targets: h}
hypotheses:
  - vms_running_share >= 95%
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def messages(text: str, encoding: str = "utf-8", experiment: str = "") -> list[str]:
    Path("dc.yaml").write_bytes(text.encode(encoding))
    Path("e.yaml").write_text(experiment)
    with pytest.raises(DatacenterFileError) as refused:
        experiment_file.load("e.yaml") if experiment else load("dc.yaml")
    assert str(pickle.loads(pickle.dumps(refused.value))) == str(refused.value)
    return str(refused.value).splitlines()


def places(found: list[str]) -> list[str]:
    return [": ".join(each.split(": ")[:2]) for each in found]


#: Files by their mistakes, with the line and the place.
CASES = {
    "value": ("hosts:\n- name: h\n  cores: 8\n\n  memory: lots\n", "5: hosts[0].memory"),
    "unknown": (f"# comment\n{HOSTS}sede: 1\n", "4: sede"),
    "missing": (f"{HOSTS}  - name: g\n    cores: 8\n", "3: hosts[1].memory"),
    "missing at the top": ("# comment\nseed: 1\n", "2: hosts"),
    "flow": (
        "{hosts: [{name: h,\n cores: 8, memory: 9GiB,\n mhz: [2000,\n x]}]}",
        "4: hosts[0].mhz[1]",
    ),
    "count": (
        'hosts:\n- {name: "h{}", count: 3, cores: 8, memory: 9GiB}\n- cores: 8\n  name: h2\n'
        "  memory: 9GiB\n",
        "4: hosts[1].name",
    ),
    "dots": (
        f"{HOSTS}flavours:\n  m1.small:\n    vcpus: 1\n    memory: x\n",
        "6: flavours.m1.small.memory",
    ),
    "merge": (
        "hosts:\n- &h\n  name: h\n  cores: 8\n  memory: 9GiB\n- {<<: *h, rack: r}\n",
        "3 (used on line 6): hosts[1].name",
    ),
    "over a merge": (
        "hosts:\n- &h {name: h, cores: 8, memory: 9GiB}\n- <<: [*h]\n  name: g\n  cores: x\n",
        "5: hosts[1].cores",
    ),
    "alias": (
        "hosts:\n- &h {name: h, cores: 8, memory: 9GiB}\n- *h\n",
        "2 (used on line 3): hosts[1].name",
    ),
    "no list": (
        f"{HOSTS}networks:\n  port_groups:\n    name: a\n    vlan: 5000\n",
        "6: networks.port_groups[0].vlan",
    ),
    "later name": (f"{HOSTS}hosts_per_process: 0\n", "3: hosts_per_process"),
    "twice": (f"seed: 1\n{HOSTS}seed: 2\n", "4: seed"),
    "admission": (
        f"{HOSTS}vms: [{{name: v, vcpus: 1, memory: 1GiB}}]\nclusters:\n- name: c\n"
        "  admission: {policy: slots}\n",
        "6: clusters[0].admission",
    ),
    "long": (f"{'#' * 200_000}\n{HOSTS}seed: x\n", "4: seed"),
    "too many": ("seed: 1\nhosts:\n" + "- a\n" * 200_001, "2: hosts"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_mistake_has_its_line(case: str) -> None:
    text, place = CASES[case]
    assert places(messages(text)) == [f"dc.yaml, line {place}"]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_lines_of_files_from_windows(encoding: str) -> None:
    text = f"# Größe\n{HOSTS}\nseed: x\n".replace("\n", "\r\n")
    assert places(messages(text, encoding)) == ["dc.yaml, line 5: seed"]


def test_an_experiment_and_its_datacenter_have_their_own_lines() -> None:
    experiment = f"{EXPERIMENT}heartbeat:\n  misses: x\n".replace("host_crash", "crush")
    assert places(messages(f"{HOSTS}seed: x\nheartbeat: {{}}\n", experiment=experiment)) == [
        "e.yaml, line 5: faults[0].kind",
        "dc.yaml, line 3: seed",
        "e.yaml, line 9: heartbeat.misses",
    ]
    (syntax,) = messages("seed: 1\nhosts: [\n", experiment=EXPERIMENT)
    assert re.match(r"dc\.yaml, line 3, column 1: invalid YAML", syntax)


def test_a_second_site_has_its_own_lines() -> None:
    Path("lyon.yaml").write_text(f"\n\n\n\n{HOSTS}seed: x\n")
    found = messages(f"{HOSTS}second_site: {{file: lyon.yaml}}\n")
    assert places(found) == ["lyon.yaml, line 7: seed"]


def test_a_replaced_value_has_no_line() -> None:
    Path("dc.yaml").write_text(f"{HOSTS}seed: 1\n")
    with pytest.raises(DatacenterFileError, match=r"^seed: "):
        load("dc.yaml", replaced={"seed": "x"})


@pytest.mark.parametrize(
    ("more", "hint"),
    [
        (
            "datastores: []",
            "it belongs in storage.arrays[].datastores (The array's datastores, such as [{name: "
            "ds-1, capacity: 10TiB}])",
        ),
        (
            "port_groups: []",
            "in networks.port_groups (Shared settings for VM ports, such as [{name: web, vlan: "
            "10}])",
        ),
        (
            "drs: true",
            "in clusters[].drs (Load balancing by live migration (DRS): true, or a mapping of "
            "settings)",
        ),
        ("clusters: [{name: c, drs: fully-automated}]", "true, false or {automation: automatic}"),
        (
            "vms: [{name: v, shares: 5}]",
            "in vms[].cpu.shares (Weight of the whole VM when VMs compete for CPU)",
        ),
        ("vms: [{name: v, datastore: d}]", "such as volumes: [{size: 40GiB, datastore: ds-1}]"),
        ("vms: [{name: v, cores: 2}]", "did you mean vcpus? (Number of virtual CPUs)"),
        ("vms: [{name: v, vmid: 100}]", "IDs are assigned at launch, so remove this key"),
        ("clients: [{vms: all, rps: 5}]", "every: 200ms for 5 per second"),
        (
            "vms: [{name: v, seed: 1}]",
            "may mean something else, exists in the top level of the file",
        ),
        ("vms: [{name: v, cluster: [a, b]}]", "add a separate entry for each of the others"),
        ("racks: [r1]", "such as rack: r1"),
        ("ha_groups: []", 'kind: vms-to-hosts, vms: "web-*", hosts: "pve-*"}'),
        ("site_groups: [{name: g}]", 'vms: "db-*"'),
        (
            "vms: [{name: v, spread: rack}]",
            "should to spread more VMs than there are hosts or racks",
        ),
        ("vms: [{name: v, disk: 32G}]", "volumes: [{size: 32GiB}]"),
        (
            "clients: [{vms: all, timeout: 1s}]",
            "did you mean time_limit? (How long to wait for a response)",
        ),
        ("vms: [{name: 'web[01-04]'}]", 'use name: "web{:02d}", count: 4'),
        ("vms: [{name: 'web{5..7}'}]", 'use name: "web{}", count: 3, first: 5'),
        ("vms: [{name: v, nics: [{kind: vmxnet3}]}]", "did you mean virtio?"),
    ],
)
def test_habits_of_other_platforms_get_a_remedy(more: str, hint: str) -> None:
    (found,) = messages(HOSTS + more)
    assert found.endswith(hint)


@pytest.mark.parametrize(
    ("right", "wrong", "hint"),
    [
        ("targets: h", "targets: h, rack: a", "it belongs in faults[].targets.rack"),
        ("targets: h", "targets: h, duration: 9s", "did you mean lasts?"),
        ("1m", "1m\nstorage: {}", "it belongs in the datacenter file"),
        ("1m", "1m\ntolerance: 5s", "it belongs in hypotheses[].tolerance"),
    ],
)
def test_a_misplaced_key_of_an_experiment_gets_its_place(right: str, wrong: str, hint: str) -> None:
    (found,) = messages(HOSTS, experiment=EXPERIMENT.replace(right, wrong))
    assert f"unknown key; {hint}" in found
