"""No study promises room that only a better packing than that of HA would find."""

import json

import pytest

from cluster.files.datacenter.loader import check_file
from cluster.studies.answers import FEWEST_HOSTS, HEADROOM, answers
from cluster.studies.file_columns import estate_of_file
from cluster.studies.overview import overview_of
from tests.support.placement.full_clusters import VARIANTS, Comparison, full_cluster, unequal_vms

IDLE = {"kind": "constant", "percent": 5}


def checked(content, folder):
    file = folder / "lab.yaml"
    file.write_text(json.dumps(content), encoding="utf-8")
    return check_file(str(file))


def stranded(content, folder):
    losses = answers(checked(content, folder), ["host:any"], [], 60.0).losses["host:any"]
    return [vm for loss in losses for reason in loss.left_out for vm in reason.vms]


@pytest.mark.parametrize(("priority", "waiting"), [("medium", ["db"]), ("high", [])])
def test_the_overview_agrees_with_the_losses(priority, waiting, tmp_path):
    content = unequal_vms(priority, hosts=3)
    file = checked(content, tmp_path)
    (cluster,) = overview_of(file, estate_of_file(file), 60.0).clusters
    assert stranded(content, tmp_path) == waiting
    assert cluster.survives == (not waiting)


@pytest.mark.seeds(6, 24, 60)
@pytest.mark.parametrize("variant", VARIANTS)
def test_all_studies_place_alike(variant, seed, tmp_path):
    assert list(Comparison(full_cluster(seed, variant), tmp_path).between_studies()) == []


def single_vms(seed):
    """Return a full cluster with a group for each VM, and equal loads."""
    content = full_cluster(seed)
    content.pop("storage", None)
    content["vms"] = [
        group | {"name": group["name"].format(number), "count": 1, "workload": IDLE}
        for group in content["vms"]
        for number in range(1, group["count"] + 1)
    ]
    return content


@pytest.mark.seeds(*range(1, 13))
def test_the_arrangement_on_the_fewest_hosts_survives_each_failure(seed, tmp_path):
    content = single_vms(seed)
    content["hosts"].append(content["hosts"][0] | {"name": "further", "memory": "64GiB"})
    (fewest,) = answers(checked(content, tmp_path), [], [FEWEST_HOSTS], 60.0).fewest
    content["hosts"] = [it for it in content["hosts"] if it["name"] in fewest.kept_with_spares]
    for vm in content["vms"]:
        vm["initial_host"] = fewest.places_with_spares[vm["name"]]
    assert stranded(content, tmp_path) == []


@pytest.mark.seeds(*range(1, 13))
def test_the_headroom_with_a_reserve_survives_each_failure(seed, tmp_path):
    content = single_vms(seed)
    content["hosts"].append(content["hosts"][0] | {"name": "further"})
    for headroom in answers(checked(content, tmp_path), [], [HEADROOM], 60.0).headroom:
        like = next(vm for vm in content["vms"] if vm["name"] == headroom.size.example.request.vm)
        more = like | {"name": "more-{}", "count": headroom.after_a_failure}
        more.pop("initial_host", None)
        if headroom.after_a_failure:
            assert stranded(content | {"vms": [*content["vms"], more]}, tmp_path) == []


FULLEST_HOST = """
import numpy as np
from fusion.policy.placement import Decision, fitting

class Fullest:
    def place(self, request, hosts):
        fits = fitting(request, hosts)
        row = np.argmin(np.where(fits, hosts.memory_free_bytes, np.inf))
        return Decision(hosts.names[row] if fits.any() else None)
"""


@pytest.mark.parametrize("has_policy", [False, True])
def test_a_destination_restarts_vms_by_its_own_policy(has_policy, tmp_path, fusion):
    content = unequal_vms("medium", hosts=3)
    source = tmp_path / "old.yaml"
    small = {"name": "small", "vcpus": 1, "memory": "256MiB"}
    source.write_text(json.dumps(content | {"datacenter": "old", "vms": [small]}))
    if has_policy:
        (tmp_path / "fullest.py").write_text(FULLEST_HOST)
        content["clusters"] = [{"name": "default", "policy": "fullest.py:Fullest"}]
    assert (not stranded(content, tmp_path)) == has_policy
    said = fusion("study", str(source), "--into", str(tmp_path / "lab.yaml")).out
    assert ("too full" not in said) == has_policy
