"""Numbers and dates that can be read in two ways, and ordinary rows beside those with values."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

import pytest

from cluster.files.importers.loads.files import read_loads
from cluster.files.importers.loads.metrics import unit_named
from cluster.files.importers.loads.readings import Hints
from cluster.files.importers.tariffs.reader import read_readings
from cluster.files.importers.tariffs.tariff import read_tariff
from cluster.files.tables import Notation
from cluster.studies.wave_table import read_waves
from fusion.errors import InvalidInput
from tests.cluster.files.importers.exports import export
from tests.cluster.files.importers.workbooks import write_workbook
from tests.support.commands.cli_output import Fusion


def table(folder: Path, *lines: str) -> Path:
    file = folder / "table.csv"
    file.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return file


def loads(folder: Path, cells: str, unit: str = "MHz") -> Path:
    rows = [f'2024-06-03 0{at}:00,db,"{cell}"' for at, cell in enumerate(cells.split())]
    return table(folder, f"time,vm,cpu [{unit}]", *rows)


def prices(folder: Path, cells: str, unit: str = "EUR/MWh") -> Path:
    rows = [f"2024-06-03 {3 * at:02}:00;{cell}" for at, cell in enumerate(cells.split("|"))]
    return table(folder, f"time;price [{unit}]", *rows)


def day_of(at_s: float) -> str:
    return f"{datetime.fromtimestamp(at_s, UTC):%m-%d %H:%M}"


@pytest.mark.parametrize(
    ("cells", "unit", "first"),
    [
        ("1.857 1.234,5 2.168,25", "MHz", 1857),
        ("1.857 950,5", "MHz", 1857),
        ("1.857 950 2.100", "MHz", 1857),
        ("1,857 950", "MHz", 1857),
        ("1,857 1,234.5", "MHz", 1857),
        ("1.857 950.5", "MHz", 1.857),
        ("1.857 1234", "MHz", 1.857),
        ("1.857 971.125", "MHz", 1.857),
        ("1,857 50", "%", 1.857),
        ("1.857 2.100", "GHz", 1.857),
    ],
)
def test_other_cells_and_the_unit_decide_a_load(
    tmp_path: Path, cells: str, unit: str, first: float
) -> None:
    assert read_loads(loads(tmp_path, cells, unit)).series[0].loads[0] == first


@pytest.mark.parametrize("cells", ["1.857 2.168", "1.857 950", "1.857 950.5 1.234,5"])
def test_a_load_that_stays_open_needs_the_option(tmp_path: Path, cells: str) -> None:
    file = loads(tmp_path, cells)
    with pytest.raises(InvalidInput, match=r"line 2.*could be 1.857 or 1857; add --decimal-mark"):
        read_loads(file)
    for mark, first in ((".", 1.857), (",", 1857)):
        hints = Hints(Notation(decimal_mark=mark))
        assert read_loads(file, hints=hints).series[0].loads[0] == first


def test_a_named_unit_decides_a_load(tmp_path: Path) -> None:
    file = table(tmp_path, "time,vm,cpu", "0,db,12.345", "300,db,23.456")
    assert read_loads(file, hints=Hints(unit=unit_named("percent"))).series[0].loads[0] == 12.345


@pytest.mark.parametrize(
    ("cells", "first"), [(("1.857", "1.234,5", 950.5), 1857), ((1.857, 2.168, 3.125), 1.857)]
)
def test_text_in_a_workbook_has_a_notation_and_numbers_have_none(
    tmp_path: Path, cells: tuple[object, ...], first: float
) -> None:
    rows = [[f"2024-06-03 0{at}:00", "db", cell] for at, cell in enumerate(cells)]
    file = write_workbook(tmp_path / "loads.xlsx", {"a": [["time", "vm", "cpu [MHz]"], *rows]})
    assert read_loads(file).series[0].loads[0] == first


def test_the_loads_of_one_day_need_the_order_of_the_date(tmp_path: Path, fusion: Fusion) -> None:
    rows = "03/06/2024 08:00,db,500", "03/06/2024 09:00,db,600"
    file, estate = table(tmp_path, "time,vm,cpu [MHz]", *rows), tmp_path / "estate.yaml"
    with pytest.raises(InvalidInput, match=r"line 2.*add --date-order day-first"):
        read_loads(file)
    source = str(export(tmp_path / "csv"))
    fusion("import", source, str(estate), "--loads", str(file), "--date-order", "day-first")
    assert "starts_at: 2024-06-03 08:00" in estate.read_text()


@pytest.mark.parametrize(
    ("dates", "first"),
    [
        (("03/06/2024 23:00", "04/06/2024 00:00"), "06-03 23:00"),
        (("03/06/2024 23:00", "03/07/2024 00:00"), "03-06 23:00"),
        (("03/03/2024 08:00", "03/03/2024 09:00"), "03-03 08:00"),
        (("03/06/2024 08:00", "03/06/2024 09:00"), None),
        (("03-06-2024 08:00", "03-06-2024 09:00"), None),
        (("13-06-2024", "14-06-2024"), "06-13 00:00"),
        (("03-Jun-24 08:00", "03-Jun-24 09:00"), "06-03 08:00"),
        (("01/02/2024", "01/03/2024"), None),  # two days, or two months
    ],
)
def test_other_cells_decide_the_date_of_a_price(
    tmp_path: Path, dates: tuple[str, str], first: str | None
) -> None:
    file = table(tmp_path, "time,price [EUR/kWh]", *(f"{date},0.25" for date in dates))
    if first is None:
        with pytest.raises(InvalidInput, match=r"\(A2\).*add --date-order day-first[^\n]*$"):
            read_readings(file)
        assert read_readings(file, Notation(day_first=True))
    else:
        assert day_of(read_readings(file)[0].at_s[0]) == first


@pytest.mark.parametrize(
    ("cells", "unit", "first"),
    [
        ("1.857|950,5", "EUR/MWh", 1.857),
        ("-1,857|1,234.50", "EUR/MWh", -1.857),
        ("1.857|80.25", "EUR/MWh", 0.001857),
        ("1.857|80.125", "EUR/MWh", 0.001857),
        ("1.857|2.125", "EUR/kWh", 1.857),
        ("€80.25|€7", "EUR/MWh", 0.08025),
        ("-80,25 €|7 EUR", "EUR/MWh", -0.08025),
        ("25 ct|30 ct/kWh", "ct/kWh", 0.25),
    ],
)
def test_prices_are_read_with_separators_and_currencies(
    tmp_path: Path, cells: str, unit: str, first: float
) -> None:
    assert read_readings(prices(tmp_path, cells, unit))[0].values[0] == pytest.approx(first)


@pytest.mark.parametrize(
    ("cells", "sentence"),
    [
        ("1.857|2.125", "could be 1.857 or 1857; add --decimal-mark"),
        ("£80|£7", "not in the same unit as its column"),
        ("8 ct/kWh|7", "not in the same unit as its column"),
    ],
)
def test_prices_that_stay_open_are_refused(tmp_path: Path, cells: str, sentence: str) -> None:
    with pytest.raises(InvalidInput, match=rf"\(B2\).*{sentence}"):
        read_readings(prices(tmp_path, cells))


@pytest.mark.parametrize("units", ["-,-,MHz", "UTC,,[MHz]", ",text,(MHz)"])
def test_loads_may_have_a_row_of_units(tmp_path: Path, units: str) -> None:
    file = table(tmp_path, "time,vm,cpu", units, "2024-06-03 08:00,db,50")
    (found,) = read_loads(file).series
    assert (found.name, found.metric.unit) == ("db", unit_named("mhz"))


@pytest.mark.parametrize(
    "lines",
    [
        ("time,price", "-,EUR/MWh", "2024-06-03 00:00,80", "2024-06-03 08:00,90"),
        ("time,price [EUR/MWh]", "UTC,[EUR/MWh]", "2024-06-03 00:00,80", "2024-06-03 08:00,90"),
        ("time,price [EUR/MWh]", "45446,80", "45446.33333,90"),
        ("time,price [EUR/MWh]", "2024-06-03 00:00,80", "2024-06-03 08:00,90", "Total,170"),
    ],
)
def test_prices_may_have_units_day_numbers_and_totals(tmp_path: Path, lines: tuple[str]) -> None:
    (found,) = read_readings(table(tmp_path, *lines))
    assert found.values.tolist() == pytest.approx([0.08, 0.09])
    assert list(map(day_of, found.at_s)) == ["06-03 00:00", "06-03 08:00"]


@pytest.mark.parametrize(
    ("cells", "note"),
    [
        ("n/a|2|3|4|5|6|7|8", "(B2) is empty; using the next value"),
        ("1|2|3|4|5|6|7|", "(B9) is empty; using the previous value"),
    ],
)
def test_a_day_with_an_empty_end_is_a_whole_day(tmp_path: Path, cells: str, note: str) -> None:
    start = datetime.fromisoformat("2024-06-03")
    _, notes = read_tariff([prices(tmp_path, cells)], start, 86400.0, "")
    assert [each.endswith(note) for each in notes] == [True]


def test_a_word_among_the_loads_does_not_hide_the_column_of_a_vm(tmp_path: Path) -> None:
    file = table(tmp_path, "time,web,db,note", "0,error,5,none yet", "300,7,6,")
    with pytest.raises(InvalidInput, match="line 2, column 'web': 'error' is not a number"):
        read_loads(file)


def test_waves_keep_their_order_in_any_format_of_numbers(tmp_path: Path) -> None:
    file = table(tmp_path, "VM,wave", "a,1.0E+01", "b,2.0", "c,１", "d,2")
    assert read_waves(file, "abcd").names == ["1", "2", "10"]
