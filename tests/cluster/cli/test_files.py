"""``validate`` and ``traces``."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from cluster.cli.main import run
from cluster.files.datacenter import load
from fusion.vms.guest.trace import parse_trace

GOOD = """
datacenter: small
hosts:
  - {name: "h-{}", count: 2, sockets: 1, cores: 4, mhz: 2000, memory: 16GiB}
vms:
  - {name: "v-{}", count: 3, vcpus: 1, mhz: 1000, memory: 1GiB}
"""


def test_a_valid_file(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "dc.yaml"
    file.write_text(GOOD)
    assert run(["validate", str(file)]) == 0
    said = capsys.readouterr().out
    assert "small with 1 cluster, 2 hosts (8 GHz and 26 GiB for VMs) and 3 VMs" in said
    assert run(["validate", str(file), "--json"]) == 0
    document = json.loads(capsys.readouterr().out)
    assert document["valid"] is True
    assert (document["hosts"], document["vms"], document["cpu_capacity_mhz"]) == (2, 3, 8000.0)


def test_vms_without_room_are_named(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "dc.yaml"
    file.write_text(GOOD.replace("memory: 1GiB", "memory: 10GiB"))
    assert run(["validate", str(file), "--json"]) == 0
    captured = capsys.readouterr()
    (lacking,) = json.loads(captured.out)["without_room"]
    assert lacking["vms"] == ["v-3"]
    assert captured.err.startswith("warning: v-3 will not start: no suitable host in cluster")


def test_protected_vms_without_room_for_a_standby_are_named(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "dc.yaml"
    file.write_text(GOOD.replace("memory: 1GiB", "memory: 6GiB, fault_tolerance: true"))
    assert run(["validate", str(file), "--json"]) == 0
    captured = capsys.readouterr()
    assert json.loads(captured.out)["without_room"] == []
    assert "v-2, v-3 won't get a standby: no suitable host in cluster" in captured.err


def test_a_policy_that_cannot_be_made_leaves_a_file_valid(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "own.py").write_text("def place(request, hosts): ...\nraise OSError('no disk')")
    file = tmp_path / "dc.yaml"
    file.write_text(f"{GOOD}clusters: [{{name: c, policy: own.py:place}}]\n")
    assert run(["validate", str(file)]) == 0
    assert "no disk" in capsys.readouterr().err


def test_every_mistake_is_a_sentence(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "dc.yaml"
    file.write_text(GOOD.replace("16GiB", "lots").replace("count: 3", "cuont: 3"))
    assert run(["validate", str(file), "--json"]) == 2
    captured = capsys.readouterr()
    document: Any = json.loads(captured.out)
    mistakes = document["error"]["mistakes"]
    assert any(one.startswith("hosts[0].memory: 'lots' is not a size") for one in mistakes)
    assert any("cuont" in one for one in mistakes)
    assert captured.err.splitlines() == [
        f"error: {file}, line {line}: {each}" for line, each in zip((4, 6), mistakes, strict=True)
    ]


@pytest.mark.parametrize("source", ["demo", "thousand"])
def test_packaged_scenarios_are_valid(source: str) -> None:
    assert run(["validate", source]) == 0


def test_an_experiment_is_told_from_a_datacenter(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["validate", "one-host-of-eight-dies"]) == 0
    said = capsys.readouterr().out
    assert "experiment one-host-of-eight-dies on demo with 1 fault and 9 conditions" in said
    file = tmp_path / "mine.yaml"
    file.write_text(
        "{question: Well?, scenario: demo, duration: 1m, hypotheses: [hosts_norml >= 1]}"
    )
    assert run(["validate", str(file), "--json"]) == 2
    mistakes = json.loads(capsys.readouterr().out)["error"]["mistakes"]
    assert [each.partition(":")[0] for each in mistakes] == ["hypotheses[0]"]
    assert mistakes[0].startswith(
        "hypotheses[0]: hosts_norml is not a known measurement; did you mean"
    )


def test_a_file_that_is_not_there(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["validate", str(tmp_path / "none.yaml")]) == 2
    assert capsys.readouterr().err.startswith("error: ")


def test_traces_are_of_the_format_and_of_the_seed(tmp_path: Path) -> None:
    for folder, seed in (("a", "7"), ("b", "7"), ("c", "8")):
        path = str(tmp_path / folder)
        assert run(["traces", path, "--count", "3", "--samples", "10", "--seed", seed]) == 0
    files = sorted((tmp_path / "a").iterdir())
    assert [file.name for file in files] == ["vm-0001", "vm-0002", "vm-0003"]
    assert all(len(parse_trace(file.read_text(), file.name)) == 10 for file in files)
    first, again, other = ((tmp_path / name / "vm-0002").read_text() for name in "abc")
    assert first == again
    assert first != other


def test_traces_overwrite_nothing(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "mine").write_text("precious")
    assert run(["traces", str(tmp_path), "--count", "1"]) == 2
    assert "not empty; specify a new or empty folder" in capsys.readouterr().err
    assert [file.name for file in tmp_path.iterdir()] == ["mine"]
    assert run(["traces", str(tmp_path / "mine"), "--count", "1"]) == 2
    assert run(["traces", str(tmp_path / "mine" / "below"), "--count", "1"]) == 2
    assert "below: cannot be created: Not a directory" in capsys.readouterr().err
    assert run(["traces", str(tmp_path / "new"), "--count", "0"]) == 2
    assert not (tmp_path / "new").exists()


def test_more_traces_than_memory_holds(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    given = ["--count", "100000", "--samples", "1000000"]
    assert run(["traces", str(tmp_path / "new"), *given]) == 2
    assert "too many" in capsys.readouterr().err


def test_groups_that_one_rack_would_take_down_are_named(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    racks = "\n".join(
        f"  - {{name: {r}, rack: {r}, cores: 4, mhz: 2000, memory: 16GiB}}" for r in "ab"
    )
    vms = "vms: [{name: 'web-{}', count: 3, vcpus: 1, mhz: 2000, memory: 1GiB}]\n"
    file = tmp_path / "dc.yaml"
    for rule, notes in (
        ("", ["web-1, web-2 and web-3 are all in rack a"]),
        ("{name: r, kind: keep-apart, vms: 'web-*', strength: should, across: racks}", []),
    ):
        cluster = f"clusters: [{{name: c, placement: pack, rules: [{rule}]}}]\n"
        file.write_text(f"datacenter: d\n{cluster}hosts:\n{racks}\n{vms}")
        assert run(["validate", str(file), "--json"]) == 0
        found = json.loads(capsys.readouterr().out)["notes"]
        assert [note.partition(";")[0] for note in found] == notes
        assert all("{name: c, rules: [" in it and "[web-1, web-2, web-3]" in it for it in found)


def test_clock_speeds_are_assumed_and_named(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "dc.yaml"
    file.write_text("""
clusters: [{name: a}, {name: b}]
flavours: {small: {vcpus: 1, memory: 1GiB}}
hosts:
  - {name: "a{}", cluster: a, count: 2, cores: 8, mhz: [3000, 2100, 1000], memory: 16GiB}
  - {name: b1, cluster: b, cores: 8, memory: 16GiB, nics: [{name: vmnic0}]}
vms:
  - {name: "web{}", cluster: a, count: 2, flavour: small}
  - {name: db, cluster: a, vcpus: 1, memory: 1GiB}
  - {name: own, cluster: a, vcpus: 1, mhz: 500, memory: 1GiB}
  - {name: test, cluster: b, flavour: small}
""")
    assert [vm.spec.vcpu_mhz for vm in load(str(file)).vms] == [2100, 2100, 2100, 500, 2600]
    assert run(["validate", str(file)]) == 0
    assert [line.partition(" per ")[0] for line in capsys.readouterr().err.splitlines()] == [
        "note: mhz isn't set for b1; assuming 2.6 GHz",
        "note: mhz isn't set for web1 to web2, db; assuming 2.1 GHz",
        "note: mhz isn't set for test; assuming 2.6 GHz",
        "note: link isn't set for NICs on b1; assuming 10 Gbit/s",
        "note: no NIC on b1 has planes: [migration]; assuming a separate 10 Gbit/s migration "
        "network",
    ]


def test_a_speed_is_for_the_datacenters_among_several_files() -> None:
    assert run(["validate", "demo", "one-host-of-eight-dies", "--speed", "2"]) == 0
    assert run(["validate", "one-host-of-eight-dies", "--speed", "2"]) == 2
