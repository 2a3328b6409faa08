"""Services that do not answer before anything fails, and ports other than the usual one."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files import datacenter as datacenter_file
from cluster.tools.survey.analysis.harm import Case, Harm, TrialResult
from cluster.tools.survey.files import Origin
from cluster.tools.survey.simulation.answers import check_answers
from fusion.availability.services.clients import with_service_clients
from fusion.availability.services.outages import OutagePeriod
from fusion.errors import Refused
from tests.support.commands.cli_output import Fusion

#: Users reach the web servers on port 443, and nobody but these the database.
FILE = """
datacenter: tiers
hosts: [{name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 64GiB}]
security_groups:
  - {name: web, rules: [{protocol: tcp, ports: 443}]}
  - {name: db, rules: [{protocol: tcp, ports: 5432, peer: web}]}
vms:
  - {name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 2GiB, nics: [{security_groups: web}]}
  - {name: db-1, vcpus: 1, mhz: 2000, memory: 2GiB, nics: [{security_groups: db}]}
clients: [{vms: "web-{}", port: 443, every: 10s}]
services: [{name: shop, needs: [{any: "web-*"}%s]}]
"""


def result(*steps: tuple[float, float]) -> TrialResult:
    found = tuple(OutagePeriod(from_s, to_s, 0.0, "any db-1") for from_s, to_s in steps)
    return TrialResult(Case((), 20.0), {"shop": Harm(20.0, steps=found)})


def test_an_outage_from_the_beginning_is_not_due_to_the_failure() -> None:
    with pytest.raises(Refused, match="shop doesn't respond even without a failure"):
        check_answers(result((0.5, 22.0)))


def test_outages_after_the_failure_are_results() -> None:
    check_answers(result((2.0, 22.0)))
    check_answers(result((1.9, 2.4), (3.0, 22.0)))
    check_answers(result())


def test_clients_of_services_use_the_port_that_is_open(tmp_path: Path) -> None:
    file = tmp_path / "tiers.yaml"
    file.write_text(FILE % "", encoding="utf-8")
    datacenter = datacenter_file.load(str(file))
    added = with_service_clients((), datacenter.services, datacenter.vms, datacenter.clients)
    assert {(client.vm, client.port) for client in added} == {("web-1", 443), ("web-2", 443)}
    [clients] = Origin(str(file), datacenter).tree(file.parent, ())["clients"]
    assert (clients["vms"], clients["port"]) == (["web-1", "web-2"], 443)


def test_a_service_that_nobody_reaches_is_refused(fusion: Fusion, tmp_path: Path) -> None:
    file = tmp_path / "tiers.yaml"
    file.write_text(FILE % ", {any: db-1}", encoding="utf-8")
    done = fusion("chaos", "survey", str(file), "--jobs", "1")
    assert done.code == 2
    assert "don't reach 'any db-1'" in done.err
