"""Faults whose targets have no VMs or volumes: a pass says little then."""

import json

import pytest

from cluster.api.orders.table import COMMANDS
from fusion.chaos.experiment.spec import PLACING_VOLUMES
from tests.released.interfaces import fusion

NO_VM, NO_VOLUME = "no VMs were seen there", "the datacenter file doesn't put any volumes there"

ARRAYS = [
    {"name": f"san-{number}", "datastores": [{"name": f"ds-{number}", "capacity": "1TiB"}]}
    for number in (1, 2)
]


def output_of(folder, kind, target, datastore="ds-1", *options, orders=(), **more):
    vm = {"name": "db", "vcpus": 1, "memory": "1GiB", "initial_host": "h1"}
    datacenter = {
        "hosts": [{"name": "h{}", "count": 2, "cores": 8, "memory": "32GiB"}],
        "storage": {
            "arrays": ARRAYS,
            "local": [{"name": "ssd", "hosts": "h*", "capacity": "1TiB"}],
        },
        "vms": [vm | {"volumes": [{"size": "1GiB", "datastore": datastore}]}],
    }
    if not kind.startswith("disk"):
        del datacenter["storage"]["local"]
    experiment = {
        "question": "Does anything break?",
        "datacenter": "dc.yaml",
        "duration": "10s",
        "faults": [{"kind": kind, "targets": target, "at": "2s"}],
        "orders": orders,
        "expectations": ["violations == 0"],
    }
    (folder / "dc.yaml").write_text(json.dumps(datacenter | more))
    (folder / "run.yaml").write_text(json.dumps(experiment))
    output = " ".join(fusion("chaos", "run", str(folder / "run.yaml"), *options)[1].split())
    assert f"{kind} on {target}" in output
    return output


@pytest.mark.parametrize(
    ("kind", "target", "datastore", "said"),
    [
        ("host_crash", "h1", "ds-1", []),
        ("host_crash", "h2", "ds-1", [NO_VM]),
        ("array_crash", "san-1", "ds-1", []),
        ("array_crash", "san-2", "ds-1", [NO_VOLUME]),
        ("full_datastore", "ds-1", "ds-1", []),
        ("full_datastore", "ds-2", "ds-1", [NO_VOLUME]),
        ("disk_loss", "h1", "ssd", []),
        ("disk_loss", "h2", "ssd", [NO_VOLUME]),
        ("disk_loss", "h1", "ds-1", [NO_VOLUME]),
    ],
)
def test_the_summary_names_an_empty_target(tmp_path, kind, target, datastore, said):
    output = output_of(tmp_path, kind, target, datastore)
    assert [each for each in (NO_VM, NO_VOLUME) if each in output] == said


def test_a_hang_also_strikes_the_vms_of_the_other_hosts_of_its_process(tmp_path):
    assert NO_VM not in output_of(tmp_path, "host_hang", "h2", hosts_per_process=2)


def test_the_report_names_it_too(tmp_path):
    output_of(tmp_path, "host_crash", "h2", "ds-1", "--report", str(tmp_path / "report"))
    page = tmp_path / "report" / "report.html"
    assert f"empty target: h2: {NO_VM}" in page.read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("order", "is_named"),
    [({"enter_maintenance": "h2"}, True), ({"move_volume": "db", "to": "ds-2"}, False)],
)
def test_an_order_may_have_brought_a_volume(tmp_path, order, is_named):
    assert (NO_VOLUME in output_of(tmp_path, "array_crash", "san-2", orders=[order])) == is_named


def test_the_commands_that_place_volumes_are_orders():
    assert {action for action in PLACING_VOLUMES if " " in action} <= {*COMMANDS}
