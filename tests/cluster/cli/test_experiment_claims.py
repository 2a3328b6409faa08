"""A datacenter has one live experiment at a time, from before its launch."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from threading import Barrier

import pytest

from cluster.cli.chaos import launch
from cluster.cli.chaos.live_options import LiveOptions
from cluster.live.run.experiment_claims import ExperimentClaim, add_claim, claim_of
from cluster.live.run.process_table import identify, myself
from cluster.live.run.run_state import SIMULATED, RunState, home
from cluster.tools.chaos.file import load
from fusion.errors import Refused

HOSTS = "hosts: [{name: h1, cores: 8, memory: 32GiB}]"


@pytest.fixture(autouse=True)
def own_home(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)


def experiment(name, datacenter="shared", file="dc.yaml", more=""):
    Path(file).write_text(f"datacenter: {datacenter}\n{HOSTS}\n{more}")
    Path(f"{name}.yaml").write_text(
        f"question: Why?\ndatacenter: {file}\nduration: 5s\n"
        "faults: [{kind: host_crash, at: 1s, targets: h1}]"
    )
    return load(f"{name}.yaml")


def claimed(loaded):
    return launch._claimed_place(loaded, LiveOptions())


def test_the_second_is_refused_while_the_first_launches(fusion):
    first, _ = experiment("first"), experiment("second")
    with claimed(first):
        RunState("shared", str(home() / "shared" / "run-1"), myself("launcher"), "launching").save()
        before = sorted(home().rglob("*"))
        for options in ((), ("--datacenter", "shared")):
            said = fusion("chaos", "run", "second.yaml", "--world", "live", *options)
            assert (said.code, "experiment first (" in said.err) == (2, True)
        assert sorted(home().rglob("*")) == before
    assert claim_of("shared") is None


def test_of_simultaneous_experiments_exactly_one_begins():
    several = [experiment(f"number-{k}") for k in range(6)]
    together = Barrier(len(several))

    def begins(loaded):
        together.wait()
        with ExitStack() as held:
            try:
                held.enter_context(claimed(loaded))
            except Refused:
                return False
            finally:
                together.wait()
        return True

    with ThreadPoolExecutor(len(several)) as pool:
        assert sum(pool.map(begins, several)) == 1


def test_both_sites_are_claimed_and_other_datacenters_are_not():
    second_site = "second_site: {name: west}"
    both = experiment("both", more=second_site)
    with claimed(both), claimed(experiment("elsewhere", "other")):
        with pytest.raises(Refused, match="both"), claimed(experiment("second", "west")):
            pass
        assert claim_of("west").experiment == "both"


def test_beside_a_simulated_datacenter_a_file_has_one_experiment(monkeypatch):
    first, second = experiment("first"), experiment("second")
    monkeypatch.setattr(launch, "load_datacenter", lambda _: first.datacenter)
    state = RunState("shared", str(home() / "shared" / "run-1"), myself("launcher"), "up")
    replace(state, world=SIMULATED).save()
    with claimed(first) as place, claimed(experiment("other", file="dc-2.yaml")) as other:
        assert (place.name, other.name) == ("shared-2", "shared-3")
        with pytest.raises(Refused, match="first"), claimed(second):
            pass


def test_the_claim_of_a_killed_experiment_is_void():
    home().mkdir()
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as process:
        add_claim("shared", ExperimentClaim("killed", "", identify(process.pid, "fusion chaos")))
        assert claim_of("shared").experiment == "killed"
        process.kill()
    with claimed(experiment("next")):
        assert claim_of("shared").experiment == "next"
