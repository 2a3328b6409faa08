"""Each known limit has an experiment that it leaves open, and one that passes all the same."""

import json
from typing import NamedTuple

import pytest

from fusion.chaos.experiment.limits import copies, latencies, space, unlimited_transfers
from fusion.chaos.experiment.limits.table import KNOWN_LIMITS
from tests.released.interfaces import fusion
from tests.support.availability.cold_starts import H1_DIES, estate, simulate, vm
from tests.support.storage.small_estates import crash, replicated


class Case(NamedTuple):
    """``clear`` has the arguments that differ in the experiment which does not meet the limit."""

    file: dict
    condition: str
    duration: float
    clear: dict
    faults: tuple = ()
    orders: tuple = ()


def on_ceph(like="ceph", **keys):
    pool = {"name": "tank", "like": like, "hosts": "h*", "disks": "1TiB"} | keys
    hosts = [{"name": "h{}", "count": 4, "cores": 8, "memory": "32GiB", "boot": 10}]
    return estate("none", vm("app", 2), storage={"pools": [pool]}, hosts=hosts, clients=USERS)


def on_arrays(*, capacity="1TiB", used="10GiB", storage=None, **of_vm):
    old = {"name": "old", "capacity": capacity} | ({"used": used} if used else {})
    arrays = [{"name": "nas", "datastores": [old, {"name": "new", "capacity": "1TiB"}]}]
    app = vm("app", 2, volumes=[{"size": "100GiB"}], **of_vm)
    return estate("none", app, storage={"arrays": arrays} | (storage or {}), services=[])


def fill(target, percent, **keys):
    return {"kind": "full_datastore", "at": 5, "targets": target, "percent": percent} | keys


NARROW = {"kind": "bandwidth", "at": 1, "lasts": 15, "targets": "h1", "bandwidth": "100Mbit/s"}
USERS = [{"vms": "all", "every": "1s"}]
WRITES = {"iops": 100, "rate": "200MiB/s", "reads": "0%"}
CLONE = {"at": 5, "do": "vm clone app twin"}
MOVE = {"at": 5, "move_volume": "app", "to": "new"}

#: Each with the key or margin that its message names.
CASES = {
    latencies.free_rebuild: (
        "or more is safe",
        Case(
            on_ceph(rebuild_after="30s", used="100GiB"),
            "latency_p95_s <= 50ms",
            600,
            {"condition": "latency_p95_s <= 200ms"},
            [crash("h4", 5)],
        ),
    ),
    space.full_at_launch: (
        "raise its capacity",
        Case(
            on_arrays(capacity="50GiB", used="50GiB"),
            "downtime_s <= 1m",
            40,
            {"file": on_arrays(capacity="50GiB", used="49GiB")},
            [H1_DIES],
        ),
    ),
    space.late_freeze: (
        "storage.renewal",
        Case(
            on_arrays(storage={"renewal": "11s"}),
            "downtime_s <= 30s",
            60,
            {"condition": "downtime_s <= 40s"},
            [fill("old", 100, lasts=20)],
        ),
    ),
    copies.moves_beside_disk_loads: (
        "or more is safe",
        Case(
            on_arrays(disk=WRITES),
            "orders_s <= 45s",
            60,
            {"condition": "orders_s <= 90s"},
            (),
            [MOVE],
        ),
    ),
    unlimited_transfers.moves_over_poor_links: (
        "storage.move_rate",
        Case(on_arrays(), "orders_s <= 1m", 60, {"condition": "orders_s <= 1h"}, [NARROW], [MOVE]),
    ),
    copies.early_retry_of_copies: (
        "only a limit of at least",
        Case(
            replicated("1m", 2),
            "rpo_s <= 2m",
            420,
            {"condition": "rpo_s <= 5m"},
            [crash("h2", 10, lasts=10), crash("h1", 240)],
        ),
    ),
}


def evidence_of(folder, case):
    keys = {"orders": case.orders, "expectations": [case.condition] if case.condition else []}
    return simulate(folder, case.file, case.faults, case.duration, **keys)


@pytest.mark.parametrize("limit", CASES, ids=lambda limit: limit.__name__)
def test_a_limit_that_could_reverse_a_pass_leaves_it_open(tmp_path, limit):
    advice, case = CASES[limit]
    verdict = evidence_of(tmp_path, case).verdict
    (finding,) = verdict.findings
    assert (verdict.judgement, finding.condition.holds(finding.value)) == ("inconclusive", True)
    assert advice in verdict.why
    assert evidence_of(tmp_path, case._replace(**case.clear)).verdict.judgement == "pass"


@pytest.mark.parametrize(
    ("limit", "changes"),
    [
        (latencies.free_rebuild, {"faults": [{"kind": "disk_loss", "at": 5, "targets": "h4"}]}),
        (
            latencies.free_rebuild,
            {"file": on_arrays() | {"clients": USERS}, "faults": [], "orders": [CLONE]},
        ),
        (
            space.late_freeze,
            {
                "file": on_ceph(),
                "faults": [fill("tank", 96, lasts=20)],
                "condition": "downtime_s <= 22s",
            },
        ),
    ],
)
def test_other_ways_to_meet_a_limit(tmp_path, limit, changes):
    advice, case = CASES[limit]
    verdict = evidence_of(tmp_path, case._replace(**changes)).verdict
    assert (verdict.judgement, advice in verdict.why) == ("inconclusive", True), verdict.why


def test_a_limit_leaves_a_failure_as_it_is(tmp_path):
    _, case = CASES[space.full_at_launch]
    evidence = evidence_of(tmp_path, case._replace(condition="downtime_s <= 1s"))
    assert evidence.verdict.judgement == "fail"


def test_an_observation_names_the_limit(tmp_path):
    _, case = CASES[space.full_at_launch]
    evidence = evidence_of(tmp_path, case._replace(condition=""))
    assert evidence.verdict.judgement == "observed"
    assert [it.label for it in evidence.caveats if "starts full" in it.text] == ["not tested"]


def test_a_survey_leaves_the_trials_open_that_meet_a_limit(tmp_path):
    _, case = CASES[space.full_at_launch]
    other = vm("web", 2, "h2", volumes=[{"size": "1GiB", "datastore": "new"}])
    more = {
        "vms": [*case.file["vms"], other],
        "services": [{"name": "s", "needs": [{"all": "web"}]}],
    }
    (tmp_path / "dc.yaml").write_text(json.dumps(case.file | more))
    code, output = fusion("chaos", "survey", str(tmp_path / "dc.yaml"), "--quick", "--json")
    assert code == 3
    assert [it.partition(" (")[0] for it in json.loads(output)["inconclusive"]] == ["host h1 dies"]


def test_a_survey_names_the_datastore_that_keeps_a_service_down(tmp_path):
    _, case = CASES[space.full_at_launch]
    (tmp_path / "dc.yaml").write_text(json.dumps(case.file))
    code, output = fusion("chaos", "survey", str(tmp_path / "dc.yaml"), "--quick", "--json")
    assert (code, "without a failure: datastore old full" in output) == (2, True)


def test_every_limit_has_a_case():
    """The others are in ``test_shortages.py`` and ``test_unlimited_transfers.py``."""
    assert {limit.__name__ for limit in {*KNOWN_LIMITS} - {*CASES}} == {
        *("free_cpu", "loads_over_narrow_links"),
        "migrations_over_poor_links",
    }
