"""Studies name the VMs that would stay down, in the words of all answers, and begin with that."""

import json
import re

import pytest

HOSTS = {"name": "h{}", "count": 2, "cores": 8, "memory": "16GiB", "dom0": "none"}


def written(folder, vm=(), cluster=(), neighbour="1GiB"):
    """Write two hosts. The first has the VM a, and the second a neighbour with so much memory."""
    vms = [
        {"name": "a", "vcpus": 1, "memory": "8GiB", "initial_host": "h1", **dict(vm)},
        {"name": "b", "vcpus": 1, "memory": neighbour, "initial_host": "h2"},
    ]
    file = folder / "two.yaml"
    content = {"clusters": [{"name": "c", **dict(cluster)}], "hosts": [HOSTS], "vms": vms}
    file.write_text(json.dumps(content), encoding="utf-8")
    return str(file)


def page_text(folder):
    body = (folder / "report.html").read_text("utf-8").partition("<body>")[2]
    return " ".join(re.sub("<[^>]+>", " ", body).split())


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"vm": {"ha": False}}, "no HA"),
        ({"cluster": {"ha": False}}, "HA is off in the cluster"),
        ({"neighbour": "12GiB"}, "no host has room"),
        ({"vm": {"ha": False}, "neighbour": "12GiB"}, "no HA"),
        ({"vm": {"pinned_to": "h1"}}, "no suitable host"),
    ],
)
def test_a_vm_that_stays_down_leads_the_answer(fusion, tmp_path, changes, reason):
    command = "study", written(tmp_path, **changes), "--lose"
    words = f"host h1: 1 VM would stay down: a ({reason})"
    text = " ".join(fusion(*command, "host:h1", "--report", str(tmp_path / "out")).out.split())
    assert text.startswith(words)
    assert page_text(tmp_path / "out").startswith(f"Study Failures in two Without {words}.")
    (loss,) = fusion(*command, "host:h1", "--json").document["losses"]
    assert loss["stay_down"] == [{"vms": ["a"], "why": reason}]
    text = fusion(*command, "host:any", "--report", str(tmp_path / "any")).out
    assert "another host" not in text + page_text(tmp_path / "any")


def test_without_any_other_host_vms_wait_for_their_own(fusion, tmp_path):
    (loss,) = fusion("study", written(tmp_path), "--lose", "host:h*", "--json").document["losses"]
    assert loss["stay_down"] == [{"vms": ["a", "b"], "why": "host down"}]


def test_with_ha_and_room_no_vm_stays_down(fusion, tmp_path):
    out = tmp_path / "out"
    text = fusion("study", written(tmp_path), "--lose", "host:any", "--report", str(out)).out
    for answer, subject in ((text, "all VMs"), (page_text(out), "every VM")):
        assert f"{subject} can restart on another host" in answer
        assert "stay down" not in answer


def test_the_vms_that_return_are_counted_too(fusion, tmp_path):
    file = written(tmp_path, {"ha": False, "initial_host": "h2"})
    text = " ".join(fusion("study", file, "--lose", "host:h2").out.split())
    assert "a (no HA); 1 other recovers elsewhere" in text


@pytest.mark.parametrize("ha", [True, False])
def test_a_pass_says_if_it_needs_an_operator(fusion, tmp_path, ha):
    done = fusion("study", written(tmp_path, {"ha": ha}), "--lose", "host:any", "--must-fit")
    assert done.code == 0
    assert ("once those without HA are started manually" in " ".join(done.out.split())) is not ha


@pytest.mark.parametrize(
    ("changes", "count"), [({}, 0), ({"vm": {"ha": False}}, 1), ({"cluster": {"ha": False}}, 2)]
)
def test_the_overview_counts_vms_without_ha(fusion, tmp_path, changes, count):
    command = "study", written(tmp_path, **changes), "--for", "1h"
    (cluster,) = fusion(*command, "--json").document["overview"]["clusters"]
    assert cluster["vms_without_ha"] == count
    assert (f"{count} of 2 VMs" in fusion(*command).out) == bool(count)


@pytest.mark.parametrize("varies", [True, False])
def test_the_page_of_an_overview_has_charts_only_if_loads_vary(fusion, tmp_path, varies):
    step = {"kind": "step", "levels": [{"at": "0s", "percent": 10}, {"at": "30m", "percent": 80}]}
    file = written(tmp_path, {"workload": step if varies else {"kind": "constant", "percent": 20}})
    fusion("study", file, "--for", "1h", "--report", str(tmp_path / "out"))
    text = page_text(tmp_path / "out")
    assert ("Over time" in text) == varies
    assert text.index("Results") < text.index("Assumptions")
    assert not re.search("vrm|SLA", text)


@pytest.mark.parametrize(
    ("cluster", "allowed_gib"), [({}, 16), ({"memory_overcommit": {"ratio": 1.5}}, 24)]
)
def test_the_overview_has_memory_by_the_rule_of_the_cluster(fusion, tmp_path, cluster, allowed_gib):
    command = "study", written(tmp_path, cluster=cluster), "--for", "1h", "--json"
    (found,) = fusion(*command).document["overview"]["clusters"]
    shares = found["memory_share"], found["memory_share_after_loss"]
    assert shares == pytest.approx((9 / (2 * allowed_gib), 9 / allowed_gib))
