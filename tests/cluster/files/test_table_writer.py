"""CSV files in which text stays text."""

from __future__ import annotations

import csv
import io
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.files.tables.writer import TableWriter, original_text
from cluster.studies.report.tables import write_table
from cluster.tools.console.older_runs import _rows


def test_formulas_are_marked_and_numbers_are_not(tmp_path: Path) -> None:
    row = ("=1+1", "+1", "-a", "@b", "\t=c", " =d", "a=b", "'e", -1, -2.5, "-0.25", None)
    write_table(tmp_path / "a.csv", [row])
    expected = "'=1+1,'+1,'-a,'@b,'\t=c,' =d,a=b,'e,-1,-2.5,-0.25,\n"
    assert (tmp_path / "a.csv").read_text() == expected


@given(st.lists(st.text("'=+-@\t\r\n ,\"a1", max_size=5), min_size=2, max_size=4))
def test_any_text_is_no_formula_and_is_read_back(row: list[str]) -> None:
    file = io.StringIO(newline="")
    TableWriter(file).write_rows([row])
    file.seek(0)
    (cells,) = csv.reader(file)
    assert not any(cell.lstrip().startswith(("=", "+", "@")) for cell in cells)
    assert list(map(original_text, cells)) == row


@pytest.mark.parametrize(("manifest", "text"), [('{"code": "1"}', "=a"), ("{}", "'=a")])
def test_records_are_read_as_their_version_wrote_them(
    tmp_path: Path, manifest: str, text: str
) -> None:
    (tmp_path / "manifest.json").write_text(manifest)
    (tmp_path / "events.csv").write_text("time_s,text\n1,'=a\n")
    (row,) = _rows(tmp_path / "events.csv", ("time_s",), growing=False)
    assert row["text"] == text
