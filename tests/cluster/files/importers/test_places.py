"""Tables of racks and arrays."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.importers.importing import import_export
from fusion.errors import InvalidInput
from tests.cluster.files.importers.exports import export


def test_tables_name_racks_and_arrays(tmp_path: Path) -> None:
    racks, arrays = tmp_path / "racks.csv", tmp_path / "arrays.csv"
    racks.write_bytes("Host;Rack\r\nESX-01.example.org;Süd\r\n".encode("cp1252"))
    arrays.write_text("datastore\tarray\ngold\tsan-a\n", encoding="utf-16")
    found = import_export(export(tmp_path / "csv"), [racks, arrays], "cp1252").inventory
    assert [host.rack for host in found.hosts] == ["Sued", "R2", "R1"]
    assert {store.name: store.array for store in found.datastores} == {
        "gold": "san-a",
        "tin": "san-1",
    }


def test_an_unknown_host_in_a_table_is_named_with_its_cell(tmp_path: Path) -> None:
    racks = tmp_path / "racks.csv"
    racks.write_text("host,rack\nesx-1,R1\n")
    with pytest.raises(InvalidInput, match=r"row 2, column host \(A2\).*did you mean esx-01"):
        import_export(export(tmp_path / "csv"), [racks])


@pytest.mark.parametrize("text", ["host,rack\n", "host,rack\n,R1\n,R2\n"])
def test_a_table_without_any_name_is_refused(tmp_path: Path, text: str) -> None:
    racks = tmp_path / "racks.csv"
    racks.write_text(text)
    with pytest.raises(InvalidInput, match=r"racks\.csv doesn't list any hosts or datastores"):
        import_export(export(tmp_path / "csv"), [racks])
