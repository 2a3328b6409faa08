"""First files, as the README teaches them: each mistake gets its fix."""

import json
import re

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from cluster.tools.chaos.file import ExperimentFileError, load
from fusion.base.valid_names import is_name, similar_name
from tests.released.interfaces import ROOT, fusion

README = (ROOT / "README.md").read_text(encoding="utf-8")
DATACENTER, EXPERIMENT = map(yaml.safe_load, re.findall(r"```yaml\n(.*?)```", README, re.DOTALL))


def written(folder, datacenter=None, **changes):
    (folder / EXPERIMENT["datacenter"]).write_text(json.dumps(DATACENTER | (datacenter or {})))
    file = folder / "my first.yaml"
    file.write_text(json.dumps(EXPERIMENT | changes))
    return str(file)


def fault(**keys):
    return {"faults": [{"kind": "host_crash", **keys}]}


@pytest.mark.parametrize(
    ("changes", "fix"),
    [
        ({"name": "mine"}, "did you mean experiment?"),
        ({"expect": ["given_up == 0"]}, "did you mean expectations?"),
        ({"experiment": "Room A"}, "for example Room-A "),
        ({"experiment": "病历"}, "for example name-1 "),
        ({"expectations": ["downtime of records <= 9s"]}, "service_lost_s for a service"),
        ({"expectations": ["longest_gap_s of records <= 9s"]}, "write service_lost_s of records"),
        ({"expectations": ["availability of records >= 9%"]}, "service_availability of records"),
        ({"expectations": ["service_lost_s of db-1 <= 9s"]}, "write longest_gap_s of db-1"),
        ({"expectations": ["longest_gap_s of db <= 9s"]}, "did you mean db*?"),
        (fault(kind="rack_failure"), "host_crash with targets: {rack: NAME}"),
        (fault(kind="vm_crash"), "did you mean guest_crash"),
        (fault(kind="drain"), "enter_maintenance"),
        (fault(kind="host_failure"), "did you mean host_crash?"),
        (fault(kind="network_partition"), "did you mean partition?"),
        (fault(target="esx-1"), "target: unknown key; did you mean targets?"),
        (fault(duration="9s"), "duration: unknown key; did you mean lasts?"),
        (fault(targets="room-a"), "{rack: room-a}"),
        (fault(targets="db-1"), "{host_of: db-1}"),
        *((fault(targets="esx-1", lasts=it), "leave lasts out") for it in ("forever", "0s", "1h")),
    ],
)
def test_the_message_has_the_fix(changes, fix, tmp_path):
    with pytest.raises(ExperimentFileError, match=re.escape(fix)):
        load(written(tmp_path, **changes))


@given(st.text())
def test_a_suggested_name_is_valid(text):
    assert is_name(similar_name(text))


def test_the_files_of_the_readme_pass(tmp_path):
    code, output = fusion("chaos", "run", written(tmp_path))
    assert code == 0, output


@pytest.mark.parametrize(("lasts", "code"), [({"lasts": "15s"}, 0), ({}, 1)])
def test_without_lasts_the_hosts_stay_dead_until_the_results_are_read(lasts, code, tmp_path):
    hosts = [DATACENTER["hosts"][0] | {"boot": "1s"}]
    changes = fault(targets={"rack": "room-a"}, **lasts) | {"expectations": ["given_up == 0"]}
    found, output = fusion("chaos", "run", written(tmp_path, {"hosts": hosts}, **changes))
    assert found == code, output


@pytest.mark.parametrize("when", ["end", "continuous", "on-chaos"])
@pytest.mark.parametrize(("tolerance", "code"), [("30s", 3), ("5s", 1)])
def test_a_tolerance_does_not_cover_a_failure_that_has_not_ended(when, tolerance, code, tmp_path):
    hypothesis = {"that": "service_up_share = 100%", "when": when, "tolerance": tolerance}
    changes = fault(targets={"rack": "room-a"}, at="5s") | {"hypotheses": [hypothesis]}
    file = written(tmp_path, duration="25s", settle="2s", expectations=[], **changes)
    found, output = fusion("chaos", "run", file)
    assert found == code, output


@pytest.mark.parametrize("kind", ["host_hang", "partition", "host_crash"])
def test_availability_does_not_depend_on_how_fast_requests_fail(kind, tmp_path):
    vms = [DATACENTER["vms"][0] | {"ha": False, "boot": "2s"}]
    bounds = ["availability of db-1 >= 20%", "availability of db-1 <= 30%"]
    changes = fault(kind=kind, targets={"host_of": "db-1"}, at="10s") | {"expectations": bounds}
    file = written(tmp_path, {"vms": vms}, duration="40s", settle="2s", **changes)
    code, output = fusion("chaos", "run", file)
    assert code == 0, output


def needs(**group):
    return {"services": [{"name": "records", "needs": [group]}]}


@pytest.mark.parametrize(
    ("changes", "fix"),
    [
        (needs(primary="db-*", failover="15s"), "did you mean takeover?"),
        (needs(quorum="db-*"), "did you mean majority?"),
        (needs(vms="db-*"), "did you mean any?"),
        (needs(any="db-*", at_least=2), "{at_least: 2, of:"),
        (needs(any="db-*", port=80), "possible here: any, all"),
        ({"clients": [{"vms": "*"}]}, "or all"),
        ({"clients": [{"vms": "all", "rate": 5}]}, "did you mean every?"),
        ({"vms": [DATACENTER["vms"][0] | {"antiAffinity": True}]}, "keep-apart"),
    ],
)
def test_the_message_about_a_datacenter_has_the_fix(changes, fix, tmp_path):
    with pytest.raises(ExperimentFileError, match=re.escape(fix)):
        load(written(tmp_path, changes))
