"""VMs that belong to their hosts take room there, and are no workload of a study."""

import json

import pytest

from cluster.files.datacenter import load
from cluster.studies.estates import load_estate
from fusion.errors import FusionError
from fusion.studies.overview import overview
from fusion.units import GIB
from tests.support.placement.host_vms import APP, HOSTS, OWN, estate

BOUGHT = "{cores: 8, mhz: 2600, memory: 32GiB}"


def written(folder, name="own", **keys):
    (file := folder / f"{name}.yaml").write_text(json.dumps(estate(**keys)))
    return str(file)


def without_shares(entry):
    """Leave out the shares of memory, which are those of whole hosts."""
    return {key: entry[key] for key in entry.keys() - {"memory_load", "share"}}


def test_all_answers_give_the_memory_of_whole_hosts(tmp_path, fusion):
    file = written(tmp_path, app={"memory": "5GiB"})
    (cluster,) = overview(load_estate(file), 60.0, {})
    (loss,) = fusion("study", file, "--lose", "host:h1", "--json").document["losses"]
    (moved,) = fusion("study", file, "--into", file, "--json").document["clusters"]
    assert cluster.memory_load == cluster.first.share == (8 + 5) / 32
    assert cluster.loss.share == loss["memory_load"] == (2 * 8 + 3 * 5) / 64
    assert moved["memory_load"] == (8 + 2 * 5) / 32


@pytest.mark.parametrize(("memory", "code"), [("12GiB", 0), ("13GiB", 1)])
def test_a_loss_fits_into_the_room_that_they_leave(tmp_path, fusion, memory, code):
    file = written(tmp_path, app={"memory": memory})
    assert fusion("study", file, "--lose", "host:any", "--must-fit").code == code


@pytest.mark.parametrize(
    "options",
    [
        ["--question", "fewest-hosts"],
        ["--question", "headroom"],
        ["--grow", "5%/month"],
        ["--buy", BOUGHT],
        ["--into", "ITSELF"],
    ],
)
def test_answers_are_those_of_smaller_hosts(tmp_path, fusion, options):
    idle = {"workload": {"kind": "constant", "percent": 0}}
    app = {"memory": "5GiB"}
    files = (
        written(tmp_path, app=app, own=idle),
        written(tmp_path, "small", vms=[APP | app], hosts=[HOSTS | {"memory": "24GiB"}]),
    )
    answers = []
    for file in files:
        words = [file if word == "ITSELF" else word for word in options]
        answer = json.loads(fusion("study", file, *words, "--json").out, object_hook=without_shares)
        of_own_vms = {"assumptions", "datastores", "dropped"}
        answers.append({key: answer[key] for key in answer.keys() - of_own_vms})
    assert answers[0] == answers[1]


def test_the_engine_has_smaller_hosts_that_can_be_switched_off(tmp_path):
    found = load_estate(written(tmp_path))
    assert list(found.vm_names) == ["app1", "app2", "app3"]
    assert found.host_sizes.memory_bytes.tolist() == [24 * GIB]
    assert not found.disk_hosts


@pytest.mark.parametrize(
    ("keys", "place"),
    [
        ({"count": 2}, "belongs_to_host"),
        ({"ha": True}, "ha"),
        ({"autostart": False}, "autostart"),
        ({"fault_tolerance": True}, "fault_tolerance"),
        ({"created_at": "1m"}, "created_at"),
        ({"initial_host": "h9"}, "initial_host"),
    ],
)
def test_contradictions_are_refused(tmp_path, keys, place):
    with pytest.raises(FusionError, match=rf"vms\[1\]\.{place}"):
        load_estate(written(tmp_path, own=keys))


def test_an_ordinary_local_vm_fails_a_study_that_names_the_key(tmp_path, fusion):
    file = written(tmp_path, own={"belongs_to_host": False})
    answer = fusion("study", file, "--lose", "host:any", "--must-fit")
    assert answer.code == 1
    assert "belongs_to_host" in answer.out


def test_the_file_after_a_move_has_whole_hosts_with_their_vms(tmp_path, fusion):
    file = written(tmp_path, app={"memory": "5GiB"})
    fusion("study", file, "--into", file, "--report", str(tmp_path / "out"))
    after = load(str(tmp_path / "out/after.yaml"))
    assert after.hosts == load(file).hosts
    assert [vm.start for vm in after.vms if vm.spec.belongs_to_host] == [True] * 3


@pytest.mark.parametrize(
    ("lost", "count"), [("datastore:ssd.h1", 1), ("datastore:ssd.h1+host:h1", 0)]
)
def test_one_that_loses_its_disk_counts_while_its_host_runs(tmp_path, fusion, lost, count):
    (loss,) = fusion("study", written(tmp_path), "--lose", lost, "--json").document["losses"]
    assert loss["without_host"] == count


@pytest.mark.parametrize(("memory", "code"), [("16GiB", 0), ("17GiB", 2)])
def test_all_of_a_host_have_to_fit_on_it(tmp_path, fusion, memory, code):
    file = written(tmp_path, vms=[OWN | {"count": 2, "pinned_to": "h1", "memory": memory}])
    assert fusion("validate", file).code == code
