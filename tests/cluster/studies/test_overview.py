"""Overview of datacenter files, beside what losses find."""

import csv
import json
from dataclasses import replace

import pytest

from cluster.files.datacenter.loader import check_file
from cluster.studies.answers import answers
from cluster.studies.file_columns import estate_of_file
from cluster.studies.overview import overview_of
from cluster.studies.overview_phrases import findings
from cluster.studies.report.overview import overview_section, write_overview
from fusion.errors import FusionError
from tests.support.placement.generated_estates import generated

DAY_S = 86_400.0

ESTATE = """
storage: {arrays: [{name: san, datastores: [{name: a, capacity: 1TiB}, {name: b, capacity: 1TiB}]}]}
hosts: [{name: "h-{}", count: 2, cores: 8, mhz: 1000, memory: 16GiB, dom0: none}]
vms:
  - {name: "x-{}", count: 3, vcpus: 1, mhz: 1000, memory: 1GiB, volumes: [{size: 100GiB}]}
  - name: resting
    start: false
    vcpus: 1
    mhz: 1000
    memory: 1GiB
    volumes: [{size: 512GiB, datastore: b, thin: false}]
"""


def sentences(found):
    return list(map(str, findings(found)))


def overview_in(folder, text):
    file = folder / "estate.yaml"
    file.write_text(text, encoding="utf-8")
    checked = check_file(str(file))
    return checked, overview_of(checked, estate_of_file(checked), DAY_S)


def test_volumes_of_all_vms_take_space(tmp_path):
    _, found = overview_in(tmp_path, ESTATE)
    assert [
        (each.name, each.volumes, each.overcommit, each.allocated) for each in found.datastores
    ] == [("b", 1, 0.5, 0.5), ("a", 3, pytest.approx(300 / 1024), 0.0)]
    assert [each.vms for each in found.clusters] == [3]


def test_sentences_name_the_fullest_cluster_and_why(tmp_path):
    _, found = overview_in(tmp_path, ESTATE.replace("memory: 1GiB", "memory: 8GiB"))
    first, second, *_ = sentences(found)
    assert first.startswith("default is 75 % full: its VMs need 75 % of the memory")
    assert second == (
        "default can't tolerate a host failure: without h-1, its VMs need 150 % of the memory"
    )


def test_pins_are_the_reason_where_there_is_room(tmp_path):
    _, found = overview_in(tmp_path, ESTATE.replace("count: 3,", "count: 3, pinned_to: h-1,"))
    assert sentences(found)[1].endswith(
        "tolerate a host failure: 3 of its VMs can run on only one host"
    )


def test_thin_volumes_can_outgrow_their_datastore(tmp_path):
    _, found = overview_in(tmp_path, ESTATE.replace("size: 100GiB", "size: 512GiB"))
    (told,) = [each for each in sentences(found) if "could fill up" in each]
    assert told == "Datastore a could fill up: its volumes can grow to 150 % of its size"


def test_clusters_with_many_vcpus_are_named(tmp_path):
    _, found = overview_in(tmp_path, ESTATE.replace("vcpus: 1", "vcpus: 8"))
    assert not [each for each in sentences(found) if "vCPUs per core" in each]
    _, found = overview_in(tmp_path, ESTATE.replace("count: 3, vcpus: 1", "count: 9, vcpus: 8"))
    (told,) = [each for each in sentences(found) if "vCPUs per core" in each]
    assert told == (
        "default may have CPU contention: it has 4.5 vCPUs per core; up to 4 is typical for servers"
    )


def test_a_cluster_survives_whatever_the_vrm_can_restart(tmp_path):
    """VMs that the VRM finds room for must have room in the overview, too."""
    survived = fatal = 0
    for seed in range(60):
        try:
            checked, found = overview_in(tmp_path, json.dumps(generated(seed)))
            losses = answers(checked, ["host:any"], [], DAY_S).losses["host:any"]
        except FusionError:  # refused, as admission control has too little room
            continue
        (cluster,) = found.clusters
        if all(not (loss.left_out or loss.cpu_short or loss.without_standby) for loss in losses):
            assert cluster.survives, seed
            survived += 1
        fatal += not cluster.survives
    assert survived > 5
    assert fatal > 5


def test_a_page_has_the_fullest_clusters_and_a_table_all(tmp_path):
    """Names are text, whatever they contain."""
    _, found = overview_in(tmp_path, ESTATE)
    (cluster,) = found.clusters
    many = [replace(cluster, name=f"<b>{number}</b>") for number in range(200)]
    markup = overview_section(replace(found, clusters=many))
    assert "<strong>&lt;b&gt;0&lt;/b&gt; fills up first</strong>: its VMs need" in markup
    assert "<b>" not in markup
    assert "200 clusters; first 50 shown, see clusters.csv for all" in markup
    assert markup.count("<tr>") == 1 + 50 + 1 + 2
    write_overview(replace(found, clusters=many), tmp_path)
    with (tmp_path / "clusters.csv").open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    assert len(rows) == 200
    assert (rows[0]["name"], rows[0]["vms"], rows[0]["first"]) == ("<b>0</b>", "3", "memory")
