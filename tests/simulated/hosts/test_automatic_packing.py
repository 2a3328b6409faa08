"""Automatic packing changes no simulation, and a written one is named with each fault."""

import json

import pytest

from cluster import Datacenter
from cluster.cli.chaos.dry_run import plan_lines
from cluster.files.datacenter.loader import load as load_datacenter
from cluster.tools.chaos.file.loader import load
from cluster.tools.chaos.live.separate_hosts import separate_hosts
from cluster.tools.survey.analysis.failures import failures_of
from fusion.hosts.automatic_packing import packed, unpacked
from fusion.hosts.chassis import sharing_of

HOST = {"cores": 8, "memory": "32GiB"}
HANG = {"kind": "host_hang", "targets": "a1"}


def estate(packing, others):
    return {
        "hosts_per_process": packing,
        "clusters": [{"name": "a"}, {"name": "b"}],
        "hosts": [
            HOST | {"name": "a{}", "count": 3, "cluster": "a"},
            HOST | {"name": "b{}", "count": others, "cluster": "b"},
        ],
        "vms": [{"name": "db", "cluster": "a", "vcpus": 1, "memory": "1GiB", "boot": "1s"}],
    }


def experiment(folder, fault, packing="auto"):
    tree = {
        "question": "Back?",
        "datacenter": "dc.yaml",
        "duration": "20s",
        "faults": [fault | {"at": "1s"}],
        "expectations": ["violations == 0"],
    }
    (folder / "dc.yaml").write_text(json.dumps(estate(packing, 40)))
    (folder / "e.yaml").write_text(json.dumps(tree))
    return load(str(folder / "e.yaml"))


@pytest.mark.parametrize(
    ("fault", "separate"),
    [
        (HANG, ["a1"]),
        (HANG | {"kind": "host_crash"}, []),
        (HANG | {"targets": {"host_of": "db"}}, ["a1", "a2", "a3"]),
        (HANG | {"kind": "partition"}, ["a1"]),
        (HANG | {"kind": "partition", "peers": "b7"}, ["a1", "b7"]),
    ],
)
def test_a_live_experiment_packs_all_but_its_targets(tmp_path, fault, separate):
    loaded = experiment(tmp_path, fault)
    assert separate_hosts(loaded) == separate
    live = packed(loaded.datacenter, separate)
    sharing = sharing_of(live)
    assert all(sharing[host] == (host,) for host in separate)
    assert (len(sharing), len(sharing["b20"])) == (43, 3)
    assert unpacked(live) == loaded.datacenter


@pytest.mark.parametrize(
    ("packing", "others", "struck"), [("auto", 14, ["a1"]), (2, 1, ["a1", "a2"])]
)
def test_a_hang_takes_only_the_hosts_that_it_names(packing, others, struck):
    with Datacenter.simulate(estate(packing, others)) as dc:
        fault = dc.fault("host_hang", "a1")
        dc.run(8)
        assert [host.name for host in dc.hosts if host.state != "normal"] == struck
        assert ("also affects a2" in fault.detail) == ("a2" in struck)


def test_plans_surveys_and_forecasts_name_the_other_hosts(tmp_path):
    loaded = experiment(tmp_path, HANG, 2)
    assert packed(loaded.datacenter) == unpacked(loaded.datacenter) == loaded.datacenter
    assert "also affects a2" in " ".join(" ".join(plan_lines(loaded)).split())
    assert {"host a1 hangs (with a2)", "host a1 dies"} <= set(
        map(str, failures_of(loaded.datacenter, ()))
    )
    with Datacenter.simulate(estate(2, 1)) as dc:
        assert any("also affects a2" in note for note in dc.forecast("host_hang", "a1").notes)


def test_a_survey_names_them_for_uplinks_that_cut_a_process_off(tmp_path):
    tree = estate(2, 1) | {"networks": {}}
    tree["hosts"][0]["nics"] = [{"name": "eth0", "planes": ["management"]}, {"name": "eth1"}]
    file = tmp_path / "dc.yaml"
    file.write_text(json.dumps(tree))
    failures = set(map(str, failures_of(load_datacenter(str(file)), ())))
    assert {"uplink a1.eth0 fails (with a2)", "uplink a1.eth1 fails"} <= failures
