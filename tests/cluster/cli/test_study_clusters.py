"""``study --lose`` on an estate: a row for each cluster, with its own figures."""

import json
import re

import pytest

from tests.support.placement.large_export import HEALTHY, OVERFILLED, SHAPES, large_export

HOST = {"cores": 16, "memory": "128GiB", "dom0": "none"}
LOCAL_VOLUME = {"size": "1GiB", "datastore": "ssd"}


def estate(folder, db_memory="64GiB"):
    """Write four clusters, each with another sort of harm, and a healthy one."""
    hosts = {"full": 2, "single": 1, "manual": 2, "local": 2, "calm": 2}
    small = {"vcpus": 1, "memory": "2GiB"}
    content = {
        "platform": "vsphere",
        "clusters": [
            {"name": name, "ha": name != "manual", "memory_overcommit": {"counts": "configured"}}
            for name in hosts
        ],
        "hosts": [
            {"name": name + "{}", "count": count, "cluster": name, **HOST}
            for name, count in hosts.items()
        ],
        "vms": [
            {"name": "db{}", "count": 4, "cluster": "full", "vcpus": 8, "memory": db_memory},
            *({"name": f"{it}-vm", "cluster": it, **small} for it in ("single", "manual", "calm")),
            {"name": "phone", "cluster": "local", "volumes": [LOCAL_VOLUME], **small},
        ],
        "storage": {
            "arrays": [{"name": "san", "datastores": [{"name": "lun", "capacity": "9TiB"}]}],
            "local": [{"name": "ssd", "hosts": "local*", "capacity": "1TiB"}],
        },
    }
    file = folder / "estate.yaml"
    file.write_text(json.dumps(content), encoding="utf-8")
    return str(file)


def test_each_cluster_has_a_row_with_its_harm(fusion, tmp_path):
    done = fusion("study", estate(tmp_path), "--lose", "host:any")
    table = "".join(re.findall(r"^\w+  +\d.*\n", done.out, re.MULTILINE))
    rows = {words[0]: words[1:7] for words in map(str.split, table.splitlines())}
    # VMs, no host, no disks, overfilled hosts, no HA, and memory in per cent
    assert rows["single"] == ["1", "1", "-", "-", "-", "-"]
    assert rows["full"] == ["2", "-", "-", "1", "-", "200"]
    assert rows["manual"] == ["1", "-", "-", "-", "1", "2"]
    assert rows["calm"] == ["1", "-", "-", "-", "-", "2"]
    assert "local without host local1: phone cannot run: local disks" in done.out
    text = " ".join(done.out.split())
    assert "3 would leave VMs down; hosts are overfilled in 2 of these cases" in text
    assert "manual1: 1 VM would stay down: manual-vm (HA is off in the cluster)" in text


@pytest.mark.parametrize(("db_memory", "overfilled"), [("32GiB", []), ("33GiB", ["full2"])])
def test_only_a_host_beyond_its_memory_is_overfilled(fusion, tmp_path, db_memory, overfilled):
    command = "study", estate(tmp_path, db_memory), "--lose", "host:full1"
    (loss,) = fusion(*command, "--json").document["losses"]
    assert loss["overfilled"] == overfilled
    assert ("overfill" in fusion(*command).out) == bool(overfilled)


def test_the_figures_of_a_loss_are_those_of_its_cluster(fusion, tmp_path):
    (loss,) = fusion("study", estate(tmp_path), "--lose", "host:calm1", "--json").document["losses"]
    assert [each["cluster"] for each in loss["clusters"]] == ["calm"]
    assert (loss["memory_load"], loss["busiest"]) == (2 / 128, "calm2")


def test_the_report_has_the_clusters(fusion, tmp_path):
    fusion("study", estate(tmp_path), "--lose", "host:any", "--report", str(tmp_path / "out"))
    assert "restarts overfill memory on full2" in (tmp_path / "out/report.html").read_text()
    assert "host local1,local,1,0,1,0," in (tmp_path / "out/cluster-losses.csv").read_text()


def test_the_answer_for_eleven_clusters_fits_on_a_screen(fusion, tmp_path, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    file = str(tmp_path / "estate.yaml")
    fusion("import", str(large_export(tmp_path / "export")), file)
    lines = fusion("study", file, "--lose", "host:any").out.splitlines()
    assert sum(max(-(-len(line) // 80), 1) for line in lines) <= 50
    first_words = {line.split()[0] for line in lines if line}
    assert first_words >= {shape.name for shape in SHAPES} | {f"{it}:" for it in OVERFILLED}
    assert first_words.isdisjoint(f"{name}:" for name in HEALTHY)


def test_the_overview_has_all_clusters(fusion, tmp_path, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    file = str(tmp_path / "estate.yaml")
    fusion("import", str(large_export(tmp_path / "export")), file)
    lines = fusion("study", file).out.splitlines()
    rows = {line.split()[0]: line for line in lines[1 : len(SHAPES) + 1]}
    assert rows.keys() == {shape.name for shape in SHAPES}
    assert {name for name, row in rows.items() if "too full" in row} == set(OVERFILLED)


def test_a_cluster_without_running_vms_has_no_negative_load(fusion, tmp_path):
    file = str(tmp_path / "estate.yaml")
    fusion("import", str(large_export(tmp_path / "export")), file, "--cluster", "desktops")
    (loss,) = fusion("study", file, "--lose", "array:any", "--json").document["losses"]
    assert 0 <= loss["cpu_load"] < 1e-9


def test_each_cluster_is_named_with_its_own_worst_loss(fusion, tmp_path):
    said = fusion("study", estate(tmp_path), "--lose", "host:any+host:any").out
    assert "\ncalm without host calm1 + host calm2: no hosts are left" in said


def test_the_overview_marks_a_cluster_without_ha(fusion, tmp_path):
    lines = fusion("study", estate(tmp_path)).out.splitlines()
    rows = lines[: lines.index("")]
    assert [row.split()[0] for row in rows if "no HA" in row] == ["manual"]
    text = " ".join(" ".join(lines).split())
    assert (
        "1 of 8 VMs is not protected by HA: it would stay down if its host died; HA is off in 1"
        in text
    )
