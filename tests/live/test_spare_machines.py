"""A machine without a role has no process of the datacenter, until something needs it."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from tests.support.launches.live_launch import becomes
from tests.support.launches.machines import PYTHON, Machine, ray_machines
from tests.support.launches.spread import (
    HASTY,
    PATIENCE_S,
    STORAGE,
    assert_nothing_remains,
    column,
    done,
    folder_on,
    launch,
    pid_on,
    told,
    wait_until_healthy,
)

pytestmark = [pytest.mark.live, pytest.mark.timeout(600)]

#: The first two of three machines have a host.
FILE = """
datacenter: spread
heartbeat: {interval: 2s, misses: 5}
hosts:
  - {name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 64GiB}
vms:
  - {name: db-01, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 1s, initial_host: cna-01}
"""
COUNT_NODES = "import ray; ray.init('auto'); print(sum(it['Alive'] for it in ray.nodes()))"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory) -> Iterator[list[Machine]]:
    with ray_machines(tmp_path_factory.mktemp("machines"), **HASTY) as machines:
        yield machines


def actors_on(machine):
    return machine.run("pgrep", "-af", "ray::.*Actor").stdout


def leave(machine, head):
    machine.lose()
    becomes(lambda: head.run(PYTHON, "-c", COUNT_NODES).stdout, "2\n", PATIENCE_S, every_s=5.0)


def join(machine, head):
    machine.switch_on()
    machine.start_ray(head)


def test_it_leaves_and_joins_unnoticed_and_gets_an_added_host(cluster):
    head, other, spare = cluster
    launch(head, FILE + STORAGE["plain"])
    assert actors_on(spare) == ""
    leave(spare, head)
    machines = json.loads((folder_on(head) / "machines.json").read_text())
    assert machines["answering"] == [head.address, other.address]
    assert spare.address not in json.dumps(machines) + done(head, "status")

    join(spare, head)
    assert column(head, "kind", "alarm", "list") == []
    assert spare.address not in done(head, "collect")
    assert actors_on(spare) == ""
    done(head, "host", "add", "cna-09")
    done(spare, "vm", "migrate", "db-01", "--to", "cna-09")
    assert pid_on(spare, "cna-09")
    done(head, "down")
    assert_nothing_remains(cluster)


@pytest.mark.nightly
def test_commands_work_there_and_a_resume_leaves_another_machine_spare(cluster):
    head, other, spare = cluster
    launch(head, FILE + STORAGE["plain"])
    assert spare.fusion("status", "-d", "another").returncode != 0
    assert actors_on(spare) == ""
    assert told(spare, "chaos", "inject", "slow_host", "cna-02", "--percent=50")["acting"]
    done(spare, "down", "--keep")
    assert_nothing_remains(cluster)

    done(spare, "up", "spread", "--resume", "--detach", "--ray-address=auto")
    wait_until_healthy(spare)
    assert actors_on(other) == ""
    done(other, "down")
    assert_nothing_remains(cluster)


@pytest.mark.nightly
def test_two_sites_reach_each_other_from_machines_that_only_one_has_used(cluster):
    head, other, spare = cluster
    small = FILE.replace("count: 2", "count: 1")
    launch(head, small)
    with pytest.raises(AssertionError, match="is already running"):
        launch(other, small)
    launch(other, small.replace("spread", "second"))
    done(head, "site", "pair", "spread", "second")
    becomes(lambda: column(other, "other_answers", "site", "status"), [True, True], PATIENCE_S)
    assert actors_on(spare) == ""
    done(head, "host", "add", "cna-09", "-d", "spread")
    for name in ("spread", "second"):
        done(head, "down", name)
    assert_nothing_remains(cluster)


@pytest.mark.nightly
def test_a_standby_moves_there_and_lost_hosts_wait_for_the_end_of_their_fault(cluster):
    head, other, spare = cluster
    leave(spare, head)
    launch(head, FILE + STORAGE["standby"])
    join(spare, head)
    becomes(lambda: actors_on(spare).count("NodeActor"), 2, PATIENCE_S, every_s=1.0)
    wait_until_healthy(head)

    done(head, "chaos", "inject", "node_loss", "cna-02")
    becomes(lambda: actors_on(head).count("NodeActor"), 2, PATIENCE_S, every_s=1.0)
    becomes(lambda: told(head, "host", "show", "cna-02").get("state"), "faulty", PATIENCE_S)
    assert pid_on(spare, "cna-02") is None
    done(head, "chaos", "heal")
    wait_until_healthy(head)
    assert pid_on(spare, "cna-02")
    done(head, "down")
    assert_nothing_remains([head, spare])
    other.lose()
    join(other, head)
