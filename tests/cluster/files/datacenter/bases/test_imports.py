"""The facts in a file of one's own apply to each new import."""

from pathlib import Path

from cluster.cli.main import run
from cluster.files.datacenter import load
from tests.cluster.files.importers.exports import vsphere_export
from tests.support.bases import Files

OWN = """
base: estate.yaml
vms: [{match: "db-*", boot: 3m}]
hosts: [{match: "h[12]", rack: R1}]
services: [{name: erp, needs: [{primary: "db-0[12]", takeover: 30s}]}]
"""


def test_the_same_facts_apply_to_other_vms_without_an_edit(files: Files) -> None:
    files.write("mine.yaml", OWN)
    files.write("racks.csv", "host,rack\nh2,R7\nh3,R7\n")
    for vms in (["db-01", "db-02", "web"], ["mail", "db-02", "db-03", "db-01"]):
        export = vsphere_export(Path(), [{"VM": name, "Memory": 1024} for name in vms], {})
        assert run(["import", str(export), "estate.yaml", "--force", "--table", "racks.csv"]) == 0
        datacenter = load("mine.yaml")
        boots_s = {vm.spec.name: vm.spec.boot_s for vm in datacenter.vms}
        assert boots_s == {name: 180 if name.startswith("db-") else 60 for name in vms}
        assert [host.rack for host in datacenter.hosts] == ["R1", "R1", "R7"]
        assert [sorted(service.vms) for service in datacenter.services] == [["db-01", "db-02"]]
