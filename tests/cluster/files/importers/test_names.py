"""Names that the import keeps, and those that it changes."""

import pytest

from cluster.files.datacenter import load
from cluster.files.importers.importing import import_export
from cluster.files.importers.inventory import Cluster, Vm
from cluster.files.importers.loads.matching import VmFinder
from fusion.errors import InvalidInput
from tests.cluster.files.importers.exports import sheet, vsphere_export

HOST = {"Cluster": "c", "Speed": 2600, "# Cores": 16, "# Memory": 65536}


def imported_names(tmp_path, written: list[str]) -> list[str]:
    vms = [{"VM": name, "VM ID": f"vm-{row}", "Memory": 1024} for row, name in enumerate(written)]
    file = tmp_path / "estate.yaml"
    file.write_text(import_export(vsphere_export(tmp_path, vms, {})).text, encoding="utf-8")
    return [vm.spec.name for vm in load(str(file)).vms]


def test_latin_names_are_spelled_in_ascii_and_others_keep_their_script(tmp_path):
    names = {
        "Müller": "Mueller",
        "Yazılım 1": "Yaz-l-m-1",
        "µservice": "service",
        "ＷＥＢ": "WEB",
        "数据库-01": "数据库-01",
        "邮件服务器-01": "邮件服务器-01",
        "Сервер 1С": "Сервер-1С",
        "Café-数据": "Café-数据",
        "🙂": "vm-1",
    }
    assert imported_names(tmp_path, [*names]) == [*names.values()]


@pytest.mark.parametrize(
    ("written", "names"),
    [
        (["Müller", "Mueller"], ["Mueller-2", "Mueller"]),
        (["web 1", "web-1", "web-1-2"], ["web-1-3", "web-1", "web-1-2"]),
        (["🙂", "vm-1", "vm"], ["vm-2", "vm-1", "vm"]),
        (["数据 库", "数据-库"], ["数据-库-2", "数据-库"]),
        (["数" * 22, "数" * 21], ["数" * 20 + "-2", "数" * 21]),
    ],
)
def test_a_valid_name_stays_with_its_owner(tmp_path, written, names):
    assert imported_names(tmp_path, written) == names


def test_the_order_of_rows_decides_no_name_and_made_up_numbers_suggest_no_service(tmp_path):
    written = ["ERP (prod)", "ERP prod", "ERP/prod"]
    names = ["ERP-prod", "ERP-prod-2", "ERP-prod-3"]
    assert imported_names(tmp_path, written) == names
    assert imported_names(tmp_path, written[::-1]) == names[::-1]
    assert "# services:" not in (tmp_path / "estate.yaml").read_text("utf-8")


def test_a_valid_name_of_a_host_or_a_rack_stays_with_its_owner(tmp_path):
    hosts = [HOST | {"Host": "h 1", "Rack": "R 1"}, HOST | {"Host": "h-1", "Rack": "R-1"}]
    found = import_export(vsphere_export(tmp_path, [{"Host": "h-1"}], {}, vHost=sheet(hosts)))
    places = [(host.name, host.rack) for host in found.inventory.hosts]
    assert places == [("h-1-2", "R-1-2"), ("h-1", "R-1")]


def test_a_table_cannot_name_two_hosts_at_once(tmp_path):
    hosts = sheet([HOST | {"Host": name} for name in ("h1.a.org", "h2.a.org", "h2.b.org")])
    export = vsphere_export(tmp_path, [{"Host": "h1.a.org"}], {}, vHost=hosts)
    table = tmp_path / "racks.csv"
    table.write_text("host,rack\nh1,R1\nh2.b.org,R2\n")
    assert [host.rack for host in import_export(export, [table]).inventory.hosts] == [
        "R1",
        "",
        "R2",
    ]
    table.write_text("host,rack\nh2,R2\n")
    with pytest.raises(InvalidInput, match=r"h2 matches several hosts: h2\.a\.org, h2\.b\.org"):
        import_export(export, [table])


def test_a_load_is_not_given_to_a_vm_that_shares_only_its_number():
    vm = Vm("数据库 01", Cluster("c"), None, 1, 2600, 1 << 30, start=True)
    assert VmFinder([vm]).find("数据库-01", "") == [vm]
    assert not VmFinder([vm]).find("邮件-01", "")
