"""Import of workbooks, and the text in them."""

from __future__ import annotations

import zipfile
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.files.datacenter import load
from cluster.files.importers.importing import import_export
from cluster.files.importers.tables.limits import MAX_ROWS
from fusion.errors import InvalidInput
from tests.cluster.files.importers.workbooks import write_workbook

HOSTS = [["Host", "Cluster", "Speed", "# Cores", "# Memory"], ["esx-01", "One", 2600, 16, 131000]]
HEADER = ["VM", "Powerstate", "CPUs", "Memory", "Host"]


def test_titles_empty_rows_totals_and_second_headers_are_no_vms(tmp_path: Path) -> None:
    vms = [
        ["Inventory of both sites"],
        [],
        [*HEADER[:3], "Memory ", "Host"],
        ["web", "poweredOn", 2, "4,096", "esx-01"],
        [],
        HEADER,
        ["db", "poweredOn", "4", 8192.0, "ESX-01"],
        ["Total", "", 6],
    ]
    vms[5] = vms[2]
    source = write_workbook(tmp_path / "estate.xlsx", {"vInfo": vms, "vHost": HOSTS})
    inventory = import_export(source).inventory
    assert [(vm.name, vm.vcpus, vm.memory_bytes >> 30) for vm in inventory.vms] == [
        ("web", 2, 4),
        ("db", 4, 8),
    ]
    assert [each.rows for each in inventory.skipped.values()] == [[8]]


@given(
    st.lists(
        st.one_of(
            st.text(st.characters(codec="utf-8", exclude_categories=("Cc", "Cs")), max_size=70),
            st.sampled_from(["on", "No", "null", "007", "1e3", "2026-03-02", "1:30", "0x1F", "~"]),
            st.sampled_from(["i-00000001", "a: b", "{}", "x # y", "]}", "'", '"', "=1+1", "- a"]),
        ),
        min_size=1,
        max_size=6,
    )
)
def test_names_stay_text(names: list[str]) -> None:
    vms = [[name, "poweredOn", 1, 1024, "esx-01"] for name in names]
    with TemporaryDirectory() as folder:
        sheets = {"vInfo": [HEADER, *vms], "vHost": HOSTS}
        imported = import_export(write_workbook(Path(folder) / "estate.xlsx", sheets))
        file = Path(folder) / "estate.yaml"
        file.write_text(imported.text, encoding="utf-8")
        found = [vm.spec.name for vm in load(str(file)).vms]
    assert found == [vm.name for vm in imported.inventory.vms]
    assert len(found) == sum(bool(name.split()) for name in names)


ESTATE: dict[str, list[list[object]]] = {
    "vInfo": [
        ["VM", "Powerstate", "Template", "CPUs", "Memory", "Cluster", "Host", "VM ID"],
        ["web", "poweredOn", "False", 2, 4096, "One", "esx-01.lab", "vm-1"],
        ["db", "poweredOn", "False", 4, 131072, "One", "esx-02.lab", "vm-2"],
        ["image", "poweredOff", "True", 1, 1024, "One", "esx-02.lab", "vm-3"],
        ["ci", "poweredOff", "False", 1, 1024, "Two", "esx-03.lab", "vm-4"],
    ],
    "vHost": [
        ["Host", "Cluster", "Speed", "# CPU", "# Cores", "# Memory"],
        ["esx-01.lab", "One", 2600, 2, 16, 262144],
        ["esx-02.lab", "One", 2600, 2, 16, 262144],
        ["esx-03.lab", "Two", 2000, 1, 8, 65536],
    ],
    "vCPU": [
        ["VM", "VM ID", "Max", "Overall", "Limit"],
        ["web", "vm-1", 5200, 1300, -1],
        ["db", "vm-2", 10400, 5200, 8000],
    ],
}


def _changed(change: Callable[[object], object]) -> dict[str, list[list[object]]]:
    return {name: [list(map(change, row)) for row in rows] for name, rows in ESTATE.items()}


def _numbers(form: str, points: str = ",.") -> dict[str, list[list[object]]]:
    table = str.maketrans(",.", points)
    return _changed(lambda one: f"{one:{form}}".translate(table) if isinstance(one, int) else one)


def _words(no: str, yes: str) -> dict[str, list[list[object]]]:
    return _changed(lambda one: {"False": no, "True": yes}.get(str(one), one))


def _columns(**names: str) -> dict[str, list[list[object]]]:
    """Return the estate with the headers that DBColumnNames gives."""
    return {
        sheet: [[f"{sheet}{names.get(str(one), one)}" for one in rows[0]], *rows[1:]]
        for sheet, rows in ESTATE.items()
    }


@pytest.mark.parametrize(
    "sheets",
    [
        _numbers(","),
        _numbers(",", ".,"),
        _numbers(",.2f"),
        _numbers(",.2f", ".,"),
        _words("FALSO", "VERO"),
        _words("nein", "ja"),
        _words("ЛОЖЬ", "ИСТИНА"),
        _changed(lambda one: one.removesuffix(".lab") if one == "esx-01.lab" else one),
        {"VMs": ESTATE["vInfo"], "Hosts": ESTATE["vHost"], "Loads": ESTATE["vCPU"]},
        ESTATE | {"vHost": [*ESTATE["vHost"], ["Total", "", 7200, 5, 40, 589824]]},
        _columns(
            **{"VM": "VMName", "VM ID": "ObjectID", "Speed": "CpuMhz", "# CPU": "NumCpu"},
            **{"# Cores": "NumCpuCores", "# Memory": "MemorySize", "Max": "MaxCpuUsage"},
            **{"Overall": "OverallCpuUsage", "Limit": "ReservationLimit"},
        ),
    ],
)
def test_other_ways_to_write_an_export_have_the_same_result(
    tmp_path: Path, sheets: dict[str, list[list[object]]]
) -> None:
    def vms(content: dict[str, list[list[object]]]) -> list[object]:
        inventory = import_export(write_workbook(tmp_path / "e.xlsx", content)).inventory
        assert [host.name for host in inventory.hosts][1:] == ["esx-02.lab", "esx-03.lab"]
        return [
            (
                *(vm.name, vm.start, vm.vcpus, vm.memory_bytes, vm.percent, vm.limit_mhz),
                *(vm.cluster.name, vm.host and vm.host.name.partition(".")[0]),
            )
            for vm in inventory.vms
        ]

    found = vms(ESTATE)
    assert found[1] == ("db", True, 4, 128 << 30, 50, 8000, "One", "esx-02")
    assert vms(sheets) == found


def test_merged_rows_share_their_value(tmp_path: Path) -> None:
    hosts = [list(row) for row in ESTATE["vHost"]]
    hosts[2][1] = ""
    source = write_workbook(tmp_path / "estate.xlsx", ESTATE | {"vHost": hosts}, {"vHost": "B2:B3"})
    assert [host.cluster.name for host in import_export(source).inventory.hosts] == [
        *("One", "One", "Two")
    ]


def test_vms_of_clusters_that_are_not_exported_are_left_out(tmp_path: Path) -> None:
    sheets = ESTATE | {"vHost": ESTATE["vHost"][:3]}
    inventory = import_export(write_workbook(tmp_path / "estate.xlsx", sheets)).inventory
    assert [vm.name for vm in inventory.vms] == ["web", "db"]
    assert [each.rows for each in inventory.skipped.values()] == [[4], [5]]


def test_unusable_files_are_refused_with_a_remedy(tmp_path: Path) -> None:
    other = write_workbook(tmp_path / "other.xlsx", {"Servers": [["Name"]], "vHost": HOSTS})
    with pytest.raises(InvalidInput, match=r"missing sheet vInfo \(found 'Servers', 'vHost'\)"):
        import_export(other)
    cut = tmp_path / "cut.xlsx"
    cut.write_bytes(other.read_bytes()[:300])
    with pytest.raises(InvalidInput, match="not a complete workbook"):
        import_export(cut)
    text = tmp_path / "notes.txt"
    text.write_text("hosts: 5")
    with pytest.raises(InvalidInput, match="not a supported export"):
        import_export(text)


def test_a_cell_far_out_is_refused_before_the_sheet_is_read(tmp_path: Path) -> None:
    wide = [*HEADER, *[""] * 800, "x"]
    source = write_workbook(tmp_path / "wide.xlsx", {"vInfo": [wide], "vHost": HOSTS})
    with pytest.raises(InvalidInput, match="cell ADZ1 is out of range"):
        import_export(source)
    long = [HEADER, *[[]] * MAX_ROWS, ["x"]]
    source = write_workbook(tmp_path / "long.xlsx", {"vInfo": long, "vHost": HOSTS})
    with pytest.raises(InvalidInput, match=f"cell A{MAX_ROWS + 2} is out of range"):
        import_export(source)


@pytest.mark.parametrize(
    ("cells", "named"),
    [
        (["ZZ199999"], "ZZ199999"),
        (["CV150000", "A150001"], "A150001 or CV150000"),
        (["AAA2", "A3"], "AAA2"),
    ],
)
def test_a_stray_cell_is_named(tmp_path: Path, cells: list[str], named: str) -> None:
    file = tmp_path / "stray.xlsx"
    with zipfile.ZipFile(file, "w") as archive:
        sheet = "".join(f'<c r="{cell}"><v>1</v></c>' for cell in cells)
        archive.writestr("xl/worksheets/sheet1.xml", sheet + '<c r="XFD900000" s="1"/>' * 9999)
    with pytest.raises(InvalidInput, match=f"cell {named} is out of range"):
        import_export(file)


def test_a_workbook_that_unpacks_to_too_much_is_not_unpacked(tmp_path: Path) -> None:
    file = tmp_path / "large.xlsx"
    with zipfile.ZipFile(file, "w") as archive:
        archive.writestr("xl/sharedStrings.xml", "")
        archive.infolist()[0].file_size = 300 << 20
    with pytest.raises(InvalidInput, match="unpacks to 300 MiB, and the limit is 256 MiB"):
        import_export(file)
