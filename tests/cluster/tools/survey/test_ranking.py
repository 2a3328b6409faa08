"""Weak spots have the order of the headline, and their files have that order too."""

import json

import pytest
import yaml

from tests.cluster.tools.survey.short_surveys import deaths
from tests.cluster.tools.survey.test_quick import HOSTS, VM, survey, written

STORE = {"name": "gold", "capacity": "2TiB"}
ROLES = ("host", "array")


def failures(document):
    """Return the single failures by rank, and those of the weak spots."""
    singles = sorted(document["singles"], key=lambda single: single["rank"])
    return [it["failure"] for it in singles], [it["failure"] for it in document["weak_spots"]]


def test_the_array_that_stops_all_vms_comes_before_the_likelier_host(fusion, tmp_path):
    out = tmp_path / "out"
    text = survey(fusion, written(tmp_path), "--report", str(out)).out
    singles, spots = failures(json.loads((out / "survey.json").read_text("utf-8")))
    assert singles[:2] == spots == ["array san-1 dies", "host h3 dies"]
    assert text.splitlines()[1].startswith("  - array san-1 dies")
    first = yaml.safe_load((out / "finding-1.yaml").read_text("utf-8"))
    assert first["question"].startswith("array san-1 dies")


def test_the_worst_failure_shows_a_weakness_that_a_smaller_one_has_too(fusion, tmp_path):
    hosts = [host | {"rack": rack} for host, rack in zip(HOSTS, "aab", strict=True)]
    vms = [VM | {"name": f"vm-{n}", "initial_host": f"h{n}"} for n in (1, 2, 3)]
    storage = {"arrays": [{"name": "pair", "standby": True, "datastores": [STORE]}]}
    clusters = [{"name": "c", "ha": False}]
    file = written(tmp_path, hosts=hosts, vms=vms, storage=storage, clusters=clusters)
    singles, spots = failures(json.loads(survey(fusion, file, "--json").out))
    assert singles[:1] == spots == ["rack a loses power"]


def test_a_full_survey_without_services_has_that_order_too(tmp_path):
    vms = [VM | {"name": "db"}, VM | {"name": "wiki", "ha": False}]
    design = {"hosts": HOSTS, "vms": vms}
    singles, spots = failures(deaths(tmp_path, design, roles=ROLES, pairs=False).to_json())
    assert singles[:2] == spots
    assert spots[0] == "array san-1 dies"


@pytest.mark.parametrize(("strict", "role"), [("db", "array"), ("wiki", "host")])
def test_the_largest_cause_of_the_worst_service_leads(tmp_path, strict, role):
    vms = [VM | {"name": "db"}, VM | {"name": "wiki", "ha": False}]
    objectives = {"db": "99%", "wiki": "99%", strict: "99.9999%"}
    services = [
        {"name": name, "needs": [{"all": name}], "objective": objective}
        for name, objective in objectives.items()
    ]
    design = {"hosts": HOSTS, "vms": vms, "services": services}
    result = deaths(tmp_path, design, roles=ROLES, pairs=False)
    assert result.weak_spots[0].failure == result.services[0].causes[0].failure
    assert result.weak_spots[0].failure.split()[0] == role
