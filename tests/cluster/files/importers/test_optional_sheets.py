"""Optional sheets that can't be read."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.importers.importing import import_export
from fusion.errors import InvalidInput
from tests.cluster.files.importers.exports import export
from tests.cluster.files.importers.test_live_optics import workbook
from tests.cluster.files.importers.test_workbooks import ESTATE
from tests.cluster.files.importers.workbooks import write_workbook
from tests.support.commands.cli_output import Fusion

SHEETS = ("vCluster", "vCPU", "vMemory", "vDisk", "vNetwork", "vDatastore")


def without_line(text: str, sheet: str, cause: str) -> str:
    """Return the file without its one line on ``sheet``, which has to name the ``cause``."""
    [line] = [it for it in text.splitlines(True) if it.startswith(f"# Left out: sheet {sheet},")]
    assert cause in line
    return text.replace(line, "")


@pytest.mark.parametrize(
    ("sheet", "content", "cause"),
    [
        *((sheet, b"No data collected\n", "only the text 'No data collected'") for sheet in SHEETS),
        ("vCPU", b"", "is empty"),
        ("vDatastore", b"Name,Hosts\n", "no rows below its header"),
        ("vMemory", b"Machine,Reservation\ndb,1024\n", "missing column VM"),
        ("vDisk", b"VM,Capacity\0\0", "is not a text file"),
        ("vDisk", b"VM,Capacity,Path\nweb-01,9,[new] a\ndb,big,\n", "(B3): 'big'"),
        ("vCPU", b"VM,Overall,Shares\nweb-01,100,7\ndb,a,b\n", "(and 1 more error)"),
        ("vMemory", b"VM,Reservation\nweb-01,1024\ndb,all\n", "(B3): 'all'"),
        ("vDatastore", b"Name,Capacity\nnew,1024\ngold,big\n", "(B3): 'big'"),
        ("vCluster", b"Name,HA enabled,DRS enabled\nProduction,False,maybe\n", "(C2): 'maybe'"),
        (
            "vCluster",
            b"Name,HA enabled\nProduction,True\nProduction,False\n",
            "row 3, column Name (A3): 'Production' is also in row 2",
        ),
    ],
)
def test_the_result_is_that_without_the_sheet(
    tmp_path: Path, sheet: str, content: bytes, cause: str
) -> None:
    expected = import_export(export(tmp_path)).text
    (tmp_path / f"RVTools_tab{sheet}.csv").write_bytes(content)
    assert without_line(import_export(tmp_path).text, sheet, cause) == expected


def test_the_other_sheets_of_a_workbook_are_read(tmp_path: Path) -> None:
    expected = import_export(write_workbook(tmp_path / "e.xlsx", ESTATE)).text
    broken = {"vDisk": [["No data collected"]], "vNetwork": []}
    text = import_export(write_workbook(tmp_path / "e.xlsx", {**ESTATE, **broken})).text
    assert without_line(without_line(text, "vDisk", "No data"), "vNetwork", "empty") == expected


def test_a_sheet_that_is_there_twice_is_left_out(tmp_path: Path) -> None:
    copies = dict.fromkeys(("vCPU (1)", "vCPU (2)"), "VM,Overall\ndb,100\n")
    [line] = import_export(export(tmp_path, **copies)).inventory.omitted
    assert "several sheets of the same kind" in line


def test_standalone_hosts_need_no_rows_on_vcluster(tmp_path: Path) -> None:
    assert import_export(export(tmp_path, vCluster="Name,HA enabled\n")).inventory.omitted == []


@pytest.mark.parametrize("sheet", ["vInfo", "vHost"])
@pytest.mark.parametrize("content", ["No data collected\n", "\0"])
def test_required_sheets_still_end_the_import(tmp_path: Path, sheet: str, content: str) -> None:
    with pytest.raises(InvalidInput, match=sheet):
        import_export(export(tmp_path, **{sheet: content}))


@pytest.mark.parametrize(
    ("sheet", "rows"),
    [
        ("ESX Performance", [["No data collected"]]),
        ("ESX Performance", [["Host", "Peak CPU (GHz)"], ["esx1", 15], ["esx2", "high"]]),
        ("Host Devices", [["Device Name", "Capacity (GiB)"], ["a", "large"]]),
        ("VM Performance", [["VM Name", "Average vCPU (GHz)", "Peak vCPU %"], ["app1", "a", "b"]]),
    ],
)
def test_sheets_of_live_optics(tmp_path: Path, fusion: Fusion, sheet: str, rows: list) -> None:
    source = workbook(tmp_path, **{sheet: rows})
    made = fusion("import", source, str(tmp_path / "estate.yaml"), "--json").document
    assert made["vms"] == 12
    assert [line.partition(",")[0] for line in made["omitted"]] == [f"sheet {sheet}"]
