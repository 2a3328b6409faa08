"""A recorded run can be repeated with the same result; differences are reported."""

from __future__ import annotations

import hashlib
import json
from dataclasses import replace
from pathlib import Path

from cluster.files.datacenter import load
from cluster.simulated.runs import provenance
from cluster.simulated.runs.manifest import read_manifest
from cluster.simulated.runs.record import record
from cluster.simulated.runs.replay import differences, repeat
from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.world.world import SimulatedWorld
from tests.support.worlds.small_worlds import small_request, with_orders

ORIGIN = provenance.current_origin()


def test_a_recorded_run_is_repeated_from_its_folder_alone(tmp_path: Path) -> None:
    record(with_orders(small_request(for_s=90.0)), tmp_path / "run", ORIGIN)
    repeated = repeat(read_manifest(tmp_path / "run"))
    assert repeated.identical
    assert repeated.outcome.simulated_s == 90.0


def test_the_ledgers_of_clients_are_read_back_again(tmp_path: Path) -> None:
    datacenter = load("demo")
    assert datacenter.clients
    record(RunRequest(datacenter, for_s=8.0), tmp_path / "run", ORIGIN)
    assert repeat(read_manifest(tmp_path / "run")).identical


def test_aimed_faults_are_repeated(tmp_path: Path) -> None:
    seconds = iter(range(60))
    request = RunRequest(load("pairs"), 360.0, 2.0, "pairs", aimed_faults=True)
    record(request, tmp_path / "run", ORIGIN, interrupted=lambda: next(seconds) == 20)
    assert read_manifest(tmp_path / "run").request == request
    assert repeat(read_manifest(tmp_path / "run")).identical


def test_what_was_interrupted_is_repeated_as_far_as_it_got(tmp_path: Path) -> None:
    class Stop:
        now = False

        def observe(self, world: SimulatedWorld) -> None:
            self.now = world.loop.now_s > 30.0

    stop = Stop()
    record(
        with_orders(small_request(for_s=300.0)),
        tmp_path / "run",
        ORIGIN,
        observers=[stop],
        interrupted=lambda: stop.now,
    )
    repeated = repeat(read_manifest(tmp_path / "run"))
    assert repeated.identical
    assert repeated.outcome.simulated_s == 30.5


def test_another_configuration_gives_another_digest(tmp_path: Path) -> None:
    record(small_request(), tmp_path / "run", ORIGIN)
    path = tmp_path / "run" / "manifest.json"
    tree = json.loads(path.read_text())
    tree["configuration"]["heartbeat_interval_s"] = 2.0
    path.write_text(json.dumps(tree))
    repeated = repeat(read_manifest(tmp_path / "run"))
    assert not repeated.identical
    assert repeated.expected_digest == tree["digest"]


POLICY = """
from fusion.policy.placement import Decision


class Last:
    def place(self, request, hosts):
        return Decision(hosts.names[-1])
"""


def test_a_policy_is_part_of_the_record(tmp_path: Path) -> None:
    file = tmp_path / "last.py"
    file.write_text(POLICY)
    request = small_request()
    (cluster,) = request.datacenter.clusters
    clusters = (replace(cluster, policy=f"{file}:Last"),)
    request = replace(request, datacenter=replace(request.datacenter, clusters=clusters))
    (entry,) = provenance.inputs_of("demo", request.datacenter, None)[1:]
    assert entry == {"path": str(file), "sha256": hashlib.sha256(POLICY.encode()).hexdigest()}
    outcome = record(request, tmp_path / "run", ORIGIN)
    assert outcome.digest != run(small_request()).digest
    file.unlink()
    (tmp_path / "run").rename(tmp_path / "elsewhere")
    assert repeat(read_manifest(tmp_path / "elsewhere")).identical


def test_other_code_and_libraries_are_named() -> None:
    then = provenance.Provenance("abc", True, {"numpy": "1.0", "python": "3.11"})
    assert differences(then, then) == []
    now = replace(then, commit="def", versions={"numpy": "2.0", "python": "3.11"})
    assert differences(then, now) == [
        "recorded at commit abc, replayed at commit def",
        "recorded with numpy 1.0, now using 2.0",
    ]
    assert differences(then, replace(then, clean=False)) == [
        "commit abc has uncommitted changes, or had them when the run was recorded"
    ]


def test_another_version_is_named_outside_git_too() -> None:
    now = replace(ORIGIN, commit=None, clean=None)
    assert differences(now, now) == []
    for code, said in (("0123456789abcdef", "hash 0123456789ab;"), (None, "recorded no hash")):
        (sentence,) = differences(replace(now, code=code), now)
        assert sentence.startswith("recorded by another version")
        assert said in sentence
