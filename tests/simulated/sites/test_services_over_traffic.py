"""A service that counts a VM by its traffic, when the site is lost and the senders leave it."""

from __future__ import annotations

import pytest

from cluster.files.datacenter import load as load_datacenter
from cluster.rpc.v1.services_pb2 import ListServicesRequest
from cluster.rpc.v1.services_pb2_grpc import ServicesStub
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.runs.journal import silence
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.file import load
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault

DATACENTER = """\
datacenter: paris
hosts: [{name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 32GiB}]
vms:
  - {name: web, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s}
  - {name: db, vcpus: 1, mhz: 2000, memory: 512MiB, boot: 1s}
traffic: [{name: sql, from: web, to: db, port: 5432, every: 1s}]
clients: [{vms: all, every: 1s}]
services: [{name: shop, needs: [{any: db, over: sql}]}]
second_site: {name: lyon}
site_groups: [{name: front, vms: web, every: 10s}]
"""

EXPERIMENT = """\
question: Is an earlier outage still known?
datacenter: paris.yaml
settle: 5s
duration: 100s
faults:
  - {kind: closed_port, at: 5s, lasts: 10s, targets: db}
  - {kind: site_loss, at: 60s, lasts: 25s, targets: paris}
orders: [{at: 68s, fail_over: front}]
expectations: [violations == 0]
"""


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    folder = tmp_path_factory.mktemp("over-traffic")
    (folder / "paris.yaml").write_text(DATACENTER)
    (folder / "x.yaml").write_text(EXPERIMENT)
    return run_in_new_world(load(str(folder / "x.yaml")), faulted=True).run


def test_the_report_keeps_the_outage_before_the_loss(run):
    first = run.services[0].outages[0]
    assert (first.from_s, first.to_s) == pytest.approx((5.0, 15.0), abs=1.5)


def test_the_vrm_does_not_date_the_loss_back_to_its_last_change(tmp_path):
    (tmp_path / "paris.yaml").write_text(DATACENTER)
    with silence(), SimulatedWorld(load_datacenter(str(tmp_path / "paris.yaml")), 1) as world:
        stub = ServicesStub(world.network("operator").channel("vrm"))

        async def shop():
            return (await stub.ListServices(ListServicesRequest(), timeout=5)).services[0]

        world.launch()
        world.spawn(FaultRunner(world, (Fault(FaultKind.SITE_LOSS, 60.0, 20.0, ("paris",)),)).run())
        world.run_until(90.0)
        assert world.run(shop()).lost_s == pytest.approx(30.0, abs=3.0)
