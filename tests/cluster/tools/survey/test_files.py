"""Experiments that a survey writes have the datacenter that it simulated."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.files import datacenter as datacenter_file
from cluster.files.datacenter import scenarios
from cluster.files.datacenter.resolved import resolved_text
from cluster.tools.chaos.file import load
from cluster.tools.survey.analysis.failures import failures_of
from cluster.tools.survey.analysis.harm import Case, Harm, TrialResult
from cluster.tools.survey.analysis.services import services_of
from cluster.tools.survey.files import Origin, experiment_file
from cluster.tools.survey.survey import Finding
from fusion.availability.services.clients import with_service_clients
from fusion.availability.services.outages import OutagePeriod
from fusion.spec import Datacenter

TRACED = """
hosts: [{name: "h{}", count: 2, cores: 8, mhz: 2600, memory: 32GiB, rack: "2024"}]
seed: 7
vms:
  - {name: "web-{}", count: 3, vcpus: 1, mhz: 2000, memory: 2GiB, workload:
      {kind: trace, file: load.txt}}
  - {name: web-db, vcpus: 1, mhz: 2000, memory: 2GiB}
clients: [{vms: [web-1, web-3, web-db], every: 3s}]
"""


def check(source: str, folder: Path, datasets: Path | None = None) -> None:
    """Check that an experiment for each failure has the datacenter of the survey."""
    written = datacenter_file.load(source, datasets=datasets)
    surveyed = services_of(written)
    origin = Origin(source, surveyed, bool(written.services), datasets)
    watched = replace(surveyed, clients=with_service_clients((), surveyed.services, surveyed.vms))
    name = surveyed.services[0].name
    failures = list(failures_of(watched, surveyed.services))
    for failure in {each.kind: each for each in failures}.values():
        case = Case.of(failure, 40.0)
        harm = Harm(20.0, steps=(OutagePeriod(2.0, 22.0, 0.0, "any"),))
        harms = {each.name: harm for each in surveyed.services}
        finding = Finding(TrialResult(case, harms), name, 1, 20.0, 1)
        path = folder / "finding.yaml"
        path.write_text(experiment_file(1, origin, finding, folder), encoding="utf-8")
        assert str(folder.parent) not in path.read_text(encoding="utf-8")
        loaded = load(str(path))
        assert loaded.datacenter == watched
        [fault] = loaded.experiment.faults
        assert [replace(fault, name="")] == [replace(each, name="") for each in case.faults()]
        assert loaded.experiment.expectations[0].pattern == name


@pytest.mark.parametrize("scenario", ["demo", "ha", "seeds", "pairs"])
def test_packaged_scenarios(scenario: str, tmp_path: Path) -> None:
    assert scenario in scenarios()
    check(scenario, tmp_path)


def test_traces_in_another_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("files", "traces", "out"):
        (tmp_path / name).mkdir()
    (tmp_path / "files" / "shop.yaml").write_text(TRACED, encoding="utf-8")
    (tmp_path / "traces" / "load.txt").write_text("10\n90\n", encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    check("files/shop.yaml", tmp_path / "out", Path("traces"))


def test_a_folder_with_the_file_and_its_report_can_be_moved(tmp_path: Path) -> None:
    here = tmp_path / "here"
    (here / "out").mkdir(parents=True)
    (here / "shop.yaml").write_text(TRACED, encoding="utf-8")
    (here / "load.txt").write_text("10\n90\n", encoding="utf-8")
    check(str(here / "shop.yaml"), here / "out", here)
    moved = here.rename(tmp_path / "there")
    assert load(str(moved / "out" / "finding.yaml")).datacenter.seed == 7


def test_each_running_vm_is_a_service_without_clients(tmp_path: Path) -> None:
    file = tmp_path / "shop.yaml"
    off = "  - {name: off-1, vcpus: 1, mhz: 2000, memory: 2GiB, start: false}\n"
    file.write_text(TRACED[: TRACED.index("clients:")] + off, encoding="utf-8")
    (tmp_path / "load.txt").write_text("10\n90\n", encoding="utf-8")
    services = services_of(datacenter_file.load(str(file))).services
    assert [each.name for each in services] == ["web-1", "web-2", "web-3", "web-db"]
    check(str(file), tmp_path)


PLAIN = """
hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
vms:
  - {name: web, vcpus: 1, memory: 2GiB}
  - {name: db, vcpus: 1, memory: 2GiB}
  - {name: wiki, vcpus: 1, memory: 2GiB}
"""


def repeated_in(folder: Path, text: str, harms: dict[str, Harm], lost: float = 0.0) -> Datacenter:
    """Return the datacenter of the experiment for a finding of the first service in ``harms``."""
    file, path = folder / "shop.yaml", folder / "finding.yaml"
    file.write_text(text, encoding="utf-8")
    written = datacenter_file.load(str(file))
    surveyed = services_of(written)
    case = Case.of(next(failures_of(surveyed, ())), 40.0)
    finding = Finding(TrialResult(case, harms, lost_entries=lost), next(iter(harms)), 1, 20.0, 1)
    origin = Origin(str(file), surveyed, bool(written.services))
    path.write_text(experiment_file(1, origin, finding, folder), encoding="utf-8")
    return load(str(path)).datacenter


@pytest.mark.parametrize(
    ("of_db", "lost", "declared"),
    [
        (Harm(0.0), 0.0, ["web"]),
        (Harm(0.5), 0.0, ["web", "db"]),
        (Harm(0.0, lost_writes_s=60.0), 0.0, ["web", "db"]),
        (Harm(0.0), 1.0, ["web", "db", "wiki"]),  # the entries may be those of any service
    ],
)
def test_only_harmed_services_are_declared(
    tmp_path: Path, of_db: Harm, lost: float, declared: list[str]
) -> None:
    harms = {"web": Harm(20.0), "db": of_db, "wiki": Harm(0.0)}
    datacenter = repeated_in(tmp_path, PLAIN, harms, lost)
    assert [service.name for service in datacenter.services] == declared
    assert [client.vm for client in datacenter.clients] == declared


def test_a_state_without_services_gets_a_limit_on_a_vm(tmp_path: Path) -> None:
    state = resolved_text(repeated_in(tmp_path, PLAIN, {"web": Harm(20.0)}))
    plain = resolved_text(datacenter_file.load(str(tmp_path / "shop.yaml")))
    for text, figure in ((plain, "downtime_s"), (state, "service_lost_s")):
        repeated_in(tmp_path, text, {"web": Harm(20.0)})
        [expectation] = load(str(tmp_path / "finding.yaml")).experiment.expectations
        assert (expectation.figure, expectation.pattern) == (figure, "web")


def test_a_port_is_asked_only_for_a_harmed_service(tmp_path: Path) -> None:
    text = f"{PLAIN}clients: [{{vms: [web, db], port: 443}}]"
    datacenter = repeated_in(tmp_path, text, {"web": Harm(20.0), "db": Harm(0.0)})
    assert [(client.vm, client.port) for client in datacenter.clients] == [("web", 443)]


def test_services_of_the_file_are_inherited_with_those_that_they_need(tmp_path: Path) -> None:
    shop = "{name: shop, needs: [{any: web}, {service: data}]}"
    text = f"{PLAIN}services: [{shop}, {{name: data, needs: [{{all: db}}]}}]"
    datacenter = repeated_in(tmp_path, text, {"shop": Harm(20.0), "data": Harm(0.0)})
    assert [service.name for service in datacenter.services] == ["shop", "data"]
    assert "services" not in (tmp_path / "finding.yaml").read_text(encoding="utf-8")
