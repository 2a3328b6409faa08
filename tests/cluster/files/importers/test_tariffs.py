"""Prices and carbon intensities in the forms in which markets and people save them."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

import numpy as np
import pytest

from cluster.files.importers.tariffs.reader import read_readings
from cluster.files.importers.tariffs.tariff import read_tariff
from cluster.files.importers.tariffs.titles import Quantity, title_of
from fusion.errors import InvalidInput
from tests.cluster.files.importers.workbooks import write_workbook

DAY_S = 86_400.0
MAPS = "Datetime (UTC),Country,Zone {name},Zone {id},{direct},{cycle},{free},Data source\n"


def read(folder: Path, text: str, encoding: str = "utf-8", name: str = "t.csv"):
    file = folder / name
    file.write_text(text, encoding=encoding)
    return read_readings(file)


def begins(readings) -> list[str]:
    return [f"{datetime.fromtimestamp(at_s, UTC):%m-%d %H:%M}" for at_s in readings.at_s]


def test_prices_of_entso_e_with_a_quarter_of_an_hour(tmp_path):
    header = '"MTU (UTC)","Area","Sequence","Day-ahead Price (EUR/MWh)","Intraday Price (EUR/MWh)"'
    rows = [
        '"02/01/2025 00:00:00 - 02/01/2025 00:15:00","BZN|DE-LU","Sequence Sequence 1","100.5","7"',
        '"02/01/2025 00:15:00 - 02/01/2025 00:30:00","BZN|DE-LU","Sequence Sequence 1","-5.00",""',
        '"02/01/2025 00:00:00 - 02/01/2025 01:00:00","BZN|DE-LU","Sequence Sequence 2","33","7"',
    ]
    (found,) = read(tmp_path, "\n".join([header, *rows]), "utf-8-sig")
    assert found.values.tolist() == pytest.approx([0.1005, -0.005])
    assert begins(found) == ["01-02 00:00", "01-02 00:15"]
    assert (found.quantity, found.currency) == (Quantity.PRICE, "EUR")


def test_older_prices_of_entso_e_in_local_time(tmp_path):
    """In October, 02:00 is there twice. Hours without a price are n/e, also those to come."""
    text = """\
"MTU (CET/CEST)","Day-ahead Price [EUR/MWh]","Currency","BZN|DE-LU"
"26.10.2024 01:00 - 26.10.2024 02:00","10","EUR",""
"26.10.2024 02:00 - 26.10.2024 03:00","n/e","EUR",""
"26.10.2024 02:00 - 26.10.2024 03:00","30","EUR",""
"26.10.2024 03:00 - 26.10.2024 04:00","-","EUR",""
"""
    (found,) = read(tmp_path, text)
    assert found.values.tolist() == pytest.approx([0.01, 0.03])
    assert (begins(found), found.missing) == (["10-26 01:00", "10-26 02:00"], 1)


@pytest.mark.parametrize("older", [False, True])
def test_carbon_of_electricity_maps_is_that_of_the_life_cycle(tmp_path, older):
    intensity = f"Carbon {'I' if older else 'i'}ntensity gCO₂eq/kWh"
    header = MAPS.format(
        name="Name" if older else "name",
        id="Id" if older else "id",
        direct=f"{intensity} (direct)",
        cycle=f"{intensity} ({'LCA' if older else 'Life cycle'})",
        free="Low Carbon Percentage" if older else "Carbon-free energy percentage (CFE%)",
    )
    (found,) = read(tmp_path, f"{header}2025-01-01 00:00:00,Germany,Germany,DE,300,350.5,60,x\n")
    assert (found.quantity, found.values.tolist()) == (Quantity.CARBON, [350.5])


def test_a_tariff_by_hours_from_a_spreadsheet(tmp_path):
    text = "Unser Tarif;;\n\nZeit;Preis [ct/kWh];CO₂ [kg/kWh]\n06:00;35,5;0,4\n22:00;20;0,35\n"
    for encoding in ("utf-8-sig", "utf-16"):
        price, carbon = read(tmp_path, text, encoding)
        assert price.daily
        assert price.at_s.tolist() == [6 * 3600, 22 * 3600]
        assert price.values.tolist() == pytest.approx([0.355, 0.2])
        assert carbon.values.tolist() == pytest.approx([400, 350])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Date,Hour,Price (EUR/MWh)\n2025-01-01,00:00,50\n2025-01-01,01:00,60\n", [0, 1]),
        ("date,hour,price_eur_mwh\n2025-01-01,0,50\n2025-01-01,13,60\n", [0, 13]),
        ("Datum;Stunde;Preis €/MWh\n01.01.2025;1;50\n01.01.2025;24;60\n", [0, 23]),
        ("hour,price (EUR/MWh)\n0,50\n9,60\n", [0, 9]),
        ("Stunde;Preis €/MWh\n00:00 - 06:00;50\n06:00 - 24:00;60\n", [0, 6]),
        (
            '"Datum (MEZ)","Auktion"\n"","Preis (EUR/MWh)"\n2025-01-01T00:00+01:00,50\n'
            "2025-01-01T01:00+01:00,60\n",
            [0, 1],
        ),
    ],
)
def test_hours_in_a_column_of_their_own(tmp_path, text, expected):
    (found,) = read(tmp_path, text)
    assert (found.at_s % DAY_S / 3600).tolist() == expected
    assert found.values.tolist() == pytest.approx([0.05, 0.06])


def test_values_of_several_zones_without_a_name_are_refused(tmp_path):
    rows = [f"2025-01-01 {hour:02d}:00,{zone},0.1" for zone in "ab" for hour in range(24)]
    with pytest.raises(InvalidInput, match="several values for 2025-01-01 00:00; keep only one"):
        read(tmp_path, "\n".join(["time,zone,price", *rows]))


def test_a_workbook_is_the_same_as_its_table(tmp_path):
    file = tmp_path / "t.xlsx"
    rows = [["Spot market"], ["time", "price [EUR/MWh]"], ["2025-01-01 00:00", -12.5]]
    write_workbook(file, {"Notes": [["no values"]], "Prices": rows})
    (found,) = read_readings(file)
    assert (begins(found), found.values.tolist()) == (["01-01 00:00"], [-0.0125])


@pytest.mark.parametrize(
    ("text", "mistake"),
    [
        ("time,price\n2025-01-01,95.5\n", "column price: can't tell the unit"),
        ("time,carbon\n2025-01-01,0.35\n", "name the column carbon [g/kWh] or carbon [kg/kWh]"),
        ("time,price\n2025-01-01,cheap\n", "t.csv, row 2, column price (B2): 'cheap' is not a num"),
        ("time,price\n2025-01-01,0.1\n2025-13-01,0.1\n", "(A3): '2025-13-01' is not a time"),
        ("time,carbon\n2025-01-01,-4\n", "'-4' is not a carbon intensity (0 or more)"),
        ("time,cpu\n2025-01-01,4\n", "t.csv needs a price or carbon intensity column"),
        ("", "t.csv needs a price"),
        ("time,price\n2025-01-01,-\n", "t.csv has no values below its header"),
        (
            "time,area,price\n2025-01-01,DE,0.1\n2025-01-01,FR,0.1\n",
            "there are values for both DE and FR; keep the rows for just one",
        ),
    ],
)
def test_mistakes_have_their_place_and_a_remedy(tmp_path, text, mistake):
    with pytest.raises(InvalidInput) as refused:
        read(tmp_path, text)
    assert mistake in str(refused.value)


@pytest.mark.parametrize(
    ("name", "factor", "currency"),
    [
        ("Deutschland/Luxemburg [€/MWh] Originalauflösungen", 0.001, "EUR"),
        ("price_eur_mwh", 0.001, "EUR"),
        ("Spot price (öre/kWh)", 0.01, ""),
        ("Preis in Euro/kWh", 1.0, "EUR"),
        ("Carbon intensity gCO?eq/kWh (LCA)", 1.0, ""),
        ("lbs CO2/MWh", 0.453592, ""),
        ("kgCO2e/kWh", 1000.0, ""),
    ],
)
def test_units_are_in_the_names_of_columns(name, factor, currency):
    found = title_of(name)
    assert (found.factor, found.currency) == (pytest.approx(factor), currency)


@pytest.mark.parametrize("name", ["CO2 price (EUR/t)", "Renewable energy (%)", "Gas [MWh]", "Area"])
def test_other_columns_are_left_alone(name):
    assert title_of(name) is None


def tariff(folder: Path, *texts: str, currency: str = "", start=datetime(2025, 2, 1)):  # noqa: DTZ001
    files = [folder / f"{number}.csv" for number in range(len(texts))]
    for file, text in zip(files, texts, strict=True):
        file.write_text(text)
    return read_tariff(files, start, DAY_S, currency)


def test_tables_of_several_months_are_joined(tmp_path):
    months = [
        f"time,price [EUR/MWh]\n2025-0{month}-01,{month}0\n2025-0{month}-02,5\n" for month in (2, 1)
    ]
    found, notes = tariff(tmp_path, *months, "time,carbon\n00:00,400\n")
    assert np.interp(0.0, found.price.at_s, found.price.values) == pytest.approx(0.02)
    assert (found.currency, found.carbon.values[0], notes) == ("EUR", 400, [])


def test_a_note_names_the_day_that_counts(tmp_path):
    _, notes = tariff(
        tmp_path, "time,price\n2024-05-01 00:00,0.1\n2024-05-01 12:00,\n2024-05-01 18:00,0.3\n"
    )
    assert notes == [
        "0.csv: 1 price value missing; using the previous value",
        "0.csv doesn't have a price for 2025-02-01 00:00; using values from the same hour, "
        "starting at 2024-05-01 00:00",
    ]


def test_several_currencies_are_refused(tmp_path):
    with pytest.raises(
        InvalidInput, match=r"0.csv has prices in EUR, but the datacenter file has them in USD"
    ):
        tariff(tmp_path, "time,price [EUR/MWh]\n00:00,50\n", currency="USD")


def test_a_note_names_tables_in_several_time_zones(tmp_path):
    price = "MTU (CET/CEST),price [EUR/MWh]\n01/02/2025 00:00 - 02/02/2025 00:00,50\n"
    carbon = "Datetime (UTC),carbon\n2025-02-01 00:00,400\n"
    _, notes = tariff(tmp_path, price, carbon)
    assert notes == [
        "0.csv in CET/CEST, 1.csv in UTC: times are used as written, so one of them is a few "
        "hours off"
    ]
    assert not tariff(tmp_path, price)[1]
