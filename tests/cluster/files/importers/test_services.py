"""Services that an imported file offers as comments."""

from __future__ import annotations

from pathlib import Path

from cluster.files.datacenter.loader import check_file
from cluster.files.importers.importing import import_export
from tests.cluster.files.importers.exports import export


def test_names_that_differ_in_one_number_are_a_service_without_the_comment(tmp_path: Path) -> None:
    names = "web-01", "web-02", "db1.dc2", "db2.dc2", "mail-1", "007", "008"
    rows = [f"{name},poweredOn,1,1024,esx-01\n" for name in names]
    vms = "".join(["VM,Powerstate,CPUs,Memory,Host\n", *rows, "mail-2,poweredOff,1,1024,esx-01\n"])
    text = import_export(export(tmp_path / "csv", vInfo=vms)).text
    assert "# Assumed: datastores with no known array share one array" in text
    file = tmp_path / "estate.yaml"
    file.write_text(text.replace("# services:", "services:").replace("#   - ", "  - "))
    checked = check_file(str(file))
    checked.expand()
    assert {each.name: each.needs[0].any for each in checked.file.services} == {
        "web": "web-01, web-02",
        "db.dc2": "db1.dc2, db2.dc2",
        "service-1": "007, 008",
    }
