"""Where a feature is off, the command says how to turn it on, and that advice works."""

import re
import shlex

import pytest

from cluster import Datacenter


@pytest.fixture
def serve(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    served = []

    def start(*clusters, speed=1):
        hosts = [
            {"name": f"{each['name']}-{{}}", "count": 2, "cores": 4, "memory": "16GiB"}
            | {"cluster": each["name"]}
            for each in clusters
        ]
        dc = Datacenter.simulate({"clusters": list(clusters), "hosts": hosts}, speed=speed)
        served.append(dc)
        dc.serve_commands()

    yield start
    for dc in served:
        dc.close()


@pytest.mark.parametrize("drs", [False, {"aggressiveness": 0}])
@pytest.mark.parametrize(
    "command",
    ["drs run", "drs show", "drs history", "drs recommendations", "drs apply --all"],
)
def test_the_suggested_command_turns_drs_on(serve, fusion, drs, command):
    serve({"name": "lab", "drs": drs})
    said = fusion(*command.split()).out
    assert "hour" not in said
    advice = re.search(r"DRS is off.*'fusion (drs set .*?)'", said)[1]
    assert f"'fusion {advice}'" in fusion("cluster", "show", "lab").out
    turned_on = fusion(*shlex.split(advice))
    assert turned_on.code == 0
    assert "DRS is off" not in turned_on.out
    assert "DRS is off" not in fusion("drs", "run").out


@pytest.mark.parametrize(
    ("command", "key"),
    [
        ("service list", "services"),
        ("guest-cluster list", "guest_clusters"),
        ("host gpus", "gpus"),
        ("host memory lab-1", "memory_overcommit: true"),
        ("cluster show lab", "ha: true"),
    ],
)
def test_a_feature_of_the_file_names_its_key(serve, fusion, command, key):
    serve({"name": "lab", "ha": False})
    assert f"add '{key}' to " in fusion(*command.split()).out


def test_drs_set_needs_no_name_for_the_only_cluster(serve, fusion):
    serve({"name": "lab"})
    changed = fusion("drs", "set", "--automation", "manual", "--json").document
    assert (changed["cluster"], changed["drs"]["automation"]) == ("lab", "manual")


def test_drs_set_changes_nothing_if_it_cannot_tell_which_cluster(serve, fusion):
    serve({"name": "lab"}, {"name": "test"})
    said = fusion("drs", "set", "--automation", "manual")
    assert (said.code, said.err) == (2, "error: cluster: specify one of lab, test\n")
    clusters = fusion("drs", "show", "--json").document["clusters"]
    assert [each["drs"]["automation"] for each in clusters] == ["off", "off"]


@pytest.mark.parametrize("feature", ["FT", "HA"])
def test_vm_show_gives_the_command_that_turns_a_feature_on(serve, fusion, feature):
    serve({"name": "lab"}, speed=10)
    assert fusion("vm", "create", "web", "--no-ha", "--start").code == 0
    advice = re.search(rf"^{feature} +off; .*'fusion (.*)'", fusion("vm", "show", "web").out, re.M)
    assert fusion(*shlex.split(advice[1])).code == 0
    assert not re.search(rf"^{feature} +off", fusion("vm", "show", "web").out, re.M)
