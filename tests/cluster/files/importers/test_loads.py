"""Measured loads that join the VMs of an imported inventory."""

from __future__ import annotations

from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cluster.cli.main import run
from cluster.files.datacenter.loader import load
from cluster.files.importers.importing import Imported, import_export
from cluster.files.importers.loads.files import LoadFiles
from cluster.files.traces.trace_set import FILLED
from fusion.errors import InvalidInput
from fusion.spec import Trace
from tests.cluster.files.importers.exports import VMS, export
from tests.cluster.files.importers.workbooks import write_workbook

GET_STAT = """\
#TYPE Selected.System.Management.Automation.PSCustomObject
"Entity";"Timestamp";"Value";"Unit";"MetricId";"Instance"
"WEB-01.corp.example.org";"29.11.2026 01:00:00";"1.040,0";"MHz";"cpu.usagemhz.average";""
"WEB-01.corp.example.org";"29.11.2026 01:00:00";"520";"MHz";"cpu.usagemhz.average";"0"
"WEB-01.corp.example.org";"29.11.2026 00:30:00";"520,0";"MHz";"cpu.usagemhz.average";""
"WEB-01.corp.example.org";"29.11.2026 00:30:00";"99";"%";"cpu.usage.average";""
"WEB-01.corp.example.org";"29.11.2026 00:30:00";"99";"%";"mem.usage.average";""
"gone";"29.11.2026 00:30:00";"520,0";"MHz";"cpu.usagemhz.average";""
"""


def joined(folder: Path, text: str, name: str = "loads.csv", unit: str | None = None) -> Imported:
    """Import an estate with the loads in ``text``."""
    loads = folder / name
    loads.write_text(text, encoding="utf-8")
    files = LoadFiles([loads], folder / "estate-loads", unit)
    return import_export(export(folder / "csv"), loads=files)


def loads_of(imported: Imported) -> dict[str, list[float]]:
    """Return the measured loads in per cent."""
    return {
        vm.name: [round(float(each), 2) for each in vm.samples]
        for vm in imported.inventory.vms
        if vm.samples is not None
    }


def test_loads_of_get_stat_reach_the_study(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    loads, file = tmp_path / "get-stat.csv", tmp_path / "estate.yaml"
    loads.write_bytes(GET_STAT.encode("utf-16"))
    command = ["import", str(export(tmp_path / "csv")), str(file), "--loads", str(loads)]
    assert run(command) == 0
    out = capsys.readouterr().out
    assert "measured loads: 1 VM, 1h from 2026-11-29 00:30, one sample every 30m" in out
    assert "no VM with that name: 1 (gone)" in out
    assert "1 running VM without a measured load keeps the load from the inventory (db)" in out
    web, *_ = load(str(file)).vms
    assert isinstance(web.spec.workload, Trace)
    assert (list(web.spec.workload.samples), web.spec.workload.interval_s) == ([10.0, 20.0], 1800.0)
    assert run(["study", str(file), "--for", "1h"]) == 0
    assert run(command) == 2, "the file exists"
    assert run([*command, "--force"]) == 0


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(
            "Name,Interval Breakdown,VM|CPU|Usage (%)|Avg,VM|CPU|Demand (MHz)|Avg\n"
            'web-01,11:00 PM 28 November 2026,99,"1,040.0"\n'
            "web-01,12:00 AM 29 November 2026,99,-\n"
            "web-01,1:00 AM 29 November 2026,99,520\n"
            "web-01,2:00 AM 29 November 2026,99,520\n"
            "Summary,-,99,800\n",
            {"web-01": [20.0, 20.0, 10.0, 10.0]},
            id="vrops",
        ),
        pytest.param(
            "Auslastung im November\n\nZeit;Web-01;db\n"
            "29.11.2026 00:00;520,0;4160\n29.11.2026 01:00;1040,0;2080\n",
            {"web-01": [10.0, 20.0], "db": [20.0, 10.0]},
            id="a column for each VM",
        ),
        pytest.param(
            "time,vm,cpu [%]\n2026-11-29 01:00,web-01,20\n2026-11-29 00:00,web-01,10\n"
            "2026-11-29 00:00,web-01,10\n",
            {"web-01": [10.0, 20.0]},
            id="rows in any order, and one of them twice",
        ),
        pytest.param(
            "time,vm,cpu [GHz]\n12/01/2026 1:00:00 AM,web-01,0.52\n"
            "12/02/2026 1:00:00 AM,web-01,1.04\n",
            {"web-01": [10.0, 20.0]},
            id="dates in which only the second number changes",
        ),
        pytest.param(
            "time,vm,cpu [cores]\n0,web-01,0.2\n300,web-01,0.4\n",
            {"web-01": [10.0, 20.0]},
            id="cores, by seconds",
        ),
        pytest.param(
            "time;vm;cpu\n2026-11-29T00:00+01:00;web-01;520 MHz\n"
            "2026-11-29T01:00+01:00;web-01;1,04 GHz\n",
            {"web-01": [10.0, 20.0]},
            id="units in the cells",
        ),
        pytest.param(
            "Series;Time;Value\nweb-01;11/28/26 11:30 PM;520\nweb-01;11/29/26 12:30 AM;1,040\n",
            {"web-01": [10.0, 20.0]},
            id="series of Grafana, with short years",
        ),
        pytest.param(
            "time;web-01;db;Remarks\n29.11.2026 00:00;12,5 %;10 %;checked\n"
            "29.11.2026 01:00;20 %;10 %;checked\nSumme;32,5 %;20 %;\n",
            {"web-01": [12.5, 20.0], "db": [10.0, 10.0]},
            id="a column of remarks, and a total below",
        ),
        pytest.param(
            'time,vm,"cpu\nload"\n,,%\n2026-11-29 01:00,web-01 ,20\n'
            "2026-11-29 00:00,web-01\u00a0,10\n",
            {"web-01": [10.0, 20.0]},
            id="a header of several lines, units below it, and names with special blanks",
        ),
    ],
)
def test_tables_have_the_same_loads_in_any_form(
    tmp_path: Path, text: str, expected: dict[str, list[float]]
) -> None:
    assert loads_of(joined(tmp_path, text)) == expected


@settings(max_examples=30, deadline=None)
@given(
    loads=st.lists(st.integers(0, 50), min_size=2, max_size=12),
    seed=st.randoms(use_true_random=False),
    separator=st.sampled_from(",;\t|"),
    by_column=st.booleans(),
)
def test_order_and_form_of_a_table_change_nothing(
    loads: list[int], seed: Random, separator: str, by_column: bool
) -> None:
    vms = {"web-01": loads, "DB.corp": loads[::-1]}
    times = [f"2026-11-29 {hour:02d}:00" for hour in range(len(loads))]
    if by_column:
        header = ["time", *(f"{name} [%]" for name in vms)]
        rows = [[at, *map(str, both)] for at, *both in zip(times, *vms.values(), strict=True)]
    else:
        header = ["time", "vm", "cpu [%]"]
        rows = [
            [at, name, str(load)]
            for name, own in vms.items()
            for at, load in zip(times, own, strict=True)
        ]
    seed.shuffle(rows)
    with TemporaryDirectory() as folder:
        text = "\n".join(separator.join(row) for row in (header, *rows))
        assert loads_of(joined(Path(folder), text)) == {"web-01": loads, "db": loads[::-1]}


def test_an_unknown_unit_is_asked_for(tmp_path: Path) -> None:
    text = "time,vm,cpu\n2026-11-29 00:00,web-01,0.2\n2026-11-29 01:00,web-01,0.4\n"
    with pytest.raises(InvalidInput, match=r"0\.2 to 0\.4; add --load-unit mhz"):
        joined(tmp_path, text)
    assert loads_of(joined(tmp_path, text, unit="cores")) == {"web-01": [10.0, 20.0]}
    with pytest.raises(InvalidInput, match="'hours' is not a load unit"):
        joined(tmp_path, text, unit="hours")


@pytest.mark.parametrize(
    ("name", "text", "unit"),
    [
        pytest.param(
            "vmware.json",
            """{"status": "success", "data": {"resultType": "matrix", "result": [
            {"metric": {"__name__": "vmware_vm_cpu_usagemhz_average", "vm_name": "web-01",
             "host": "a"},
             "values": [[1795910400, "520"], [1795914000, "NaN"]]},
            {"metric": {"__name__": "vmware_vm_cpu_usagemhz_average", "vm_name": "web-01",
             "host": "b"},
             "values": [[1795917600, "1040"], [1795921200, "1040"]]}]}}""",
            None,
            id="Prometheus, of a VM that moved",
        ),
        pytest.param(
            "libvirt.json",
            """{"data": {"result": [{"metric": {"domain": "web-01"}, "values":
            [[1795910400, "0.2"], [1795917600, "0.4"], [1795921200, "0.4"]]}]}}""",
            "cores",
            id="Prometheus, without a metric",
        ),
        pytest.param(
            "web-01.json",
            """[{"time": 1795910400, "cpu": 0.1, "maxcpu": 2}, {"time": 1795914000},
            {"time": 1795917600, "cpu": 0.2, "maxcpu": 2}, {"time": 1795921200, "cpu": 0.2}]""",
            None,
            id="Proxmox",
        ),
    ],
)
def test_gaps_of_series_in_json_are_filled(
    tmp_path: Path, name: str, text: str, unit: str | None
) -> None:
    found = joined(tmp_path, text, name, unit)
    assert loads_of(found) == {"web-01": [10.0, 10.0, 20.0, 20.0]}
    assert found.joined is not None
    assert list(found.joined.counts.values()) == [1]


def test_a_folder_has_a_file_for_each_vm_by_name_or_number(tmp_path: Path) -> None:
    folder = tmp_path / "rrddata"
    folder.mkdir()
    for name, share in {"web-01": 0.1, "3": 0.2, "vm-2": 0.3}.items():
        (folder / f"{name}.json").write_text(
            f'{{"data": [{{"time": 1795910400, "cpu": {share}}}]}}'
        )
    files = LoadFiles([folder], tmp_path / "estate-loads")
    found = import_export(export(tmp_path / "csv"), loads=files)
    assert loads_of(found) == {"web-01": [10.0], "db": [30.0]}
    assert found.joined is not None
    assert found.joined.left_out == {"no VM of that name": ["3"]}


def test_peaks_of_live_optics_coincide_and_means_are_kept(tmp_path: Path) -> None:
    rows: list[list[object]] = [
        ["VM Name", "MOB ID", "Average vCPU (GHz)", "Average vCPU %", "Peak vCPU %"],
        ["web-01", "vm-1", 0.52, 10.0, 57.0],
        ["db", "vm-2", "", "", ""],
    ]
    book = write_workbook(tmp_path / "optics.xlsx", {"VM Performance": rows})
    found = import_export(
        export(tmp_path / "csv"), loads=LoadFiles([book], tmp_path / "estate-loads")
    )
    assert loads_of(found) == {"web-01": [57.0, *[9.0] * 47]}


def test_a_view_without_times_has_constant_loads(tmp_path: Path) -> None:
    text = 'Name,VM|CPU|Demand (MHz)|Avg,VM|CPU|Ready (%)|Avg\nweb-01,"1,040.0",3\ndb,-,3\n'
    found = joined(tmp_path, text)
    assert loads_of(found) == {"web-01": [20.0] * 48}
    assert found.joined is not None
    assert found.joined.notes == ["loads without timestamps or peaks are treated as constant"]


def test_measured_loads_of_all_vms_replace_assumed_ones(tmp_path: Path) -> None:
    some = joined(tmp_path, "time,vm,cpu [%]\n0,web-01,3\n")
    assert "an equal share of their host's load" in some.text
    assert "an equal share" not in joined(tmp_path, "time,vm,cpu [%]\n0,web-01,3\n0,db,3\n").text


def test_names_match_in_all_forms_and_never_one_of_several_vms(tmp_path: Path) -> None:
    vms = VMS.replace("VM,Pow", "VM,DNS Name,Pow").replace("web-01,pow", "Süd 1,w1.corp,pow")
    vms = (
        vms.replace("db,pow", "Twin,,pow")
        .replace("007,pow", "TWIN,,pow")
        .replace("image,", "image,,")
    )
    for name in ("s?d 1", "W1", "w1.corp", "Sued-1", "süd 1.corp.example.org"):
        loads = tmp_path / "loads.csv"
        loads.write_text(f"time,vm,cpu [%]\n0,{name},10\n0,twin,50\n", encoding="utf-8")
        found = import_export(
            export(tmp_path / "csv", vInfo=vms),
            loads=LoadFiles([loads], tmp_path / "estate-loads"),
        )
        assert loads_of(found) == {"Sued-1": [10.0]}, name
        assert found.joined is not None
        assert found.joined.left_out == {"a name that several VMs have": ["twin"]}


def test_a_copy_with_a_similar_name_is_another_vm(tmp_path: Path) -> None:
    found = joined(tmp_path, "time,vm,cpu [%]\n0,web-01,10\n0,db.old,90\n0,web-01.2,90\n")
    assert loads_of(found) == {"web-01": [10.0]}


def test_the_preferred_metric_counts_where_it_is_there(tmp_path: Path) -> None:
    rows = [
        "Timestamp,Entity,MetricId,Unit,Value",
        *(f"2026-11-29 {hour:02d}:00,web-01,cpu.usage.average,%,40" for hour in range(6)),
        *(f"2026-11-29 {hour:02d}:00,web-01,cpu.usagemhz.average,MHz,520" for hour in range(4)),
    ]
    assert loads_of(joined(tmp_path, "\n".join(rows))) == {"web-01": [10.0] * 4 + [40.0] * 2}


def test_identities_count_only_if_names_confirm_them(tmp_path: Path) -> None:
    text = "Timestamp,Value,Unit,Entity,EntityId\n0,10,%,{},VirtualMachine-vm-1\n0,20,%,db,vm-2\n"
    renamed = joined(tmp_path, text.format("was-renamed"))
    assert loads_of(renamed) == {"web-01": [10.0], "db": [20.0]}
    other = joined(tmp_path, text.format("mail").replace("vm-2", "vm-1"))
    assert loads_of(other) == {"db": [20.0]}, "a vCenter with the same identities"


@pytest.mark.parametrize(
    ("text", "mistake"),
    [
        ("", "is empty"),
        ("hello\n", "doesn't have timestamps"),
        ("time,vm,memory [MiB]\n0,web-01,3\n", "doesn't have a CPU load column"),
        ("time,vm,cpu [MHz]\n0,web-01,3\n60,web-01,x\n", "line 3, column 'cpu .MHz.': 'x' is not"),
        ("time,vm,cpu [MHz]\n0,x,3\n", "no VM got a load: no VM with that name: 1 .x."),
        (
            "time,vm,cpu [cores]\n0,web-01,300\n",
            "15,000 % of their vCPUs; fix the unit",
        ),
        ("time,vm,cpu [%]\n0,web-01,3\n0,web-01,9\n", "no VM got a load: conflicting loads"),
        ('{"data": {"result": [{"metric": {}, "value": [0, "1"]}]}}', "query .* with query_range"),
        (
            '{"data": {"result": [{"metric": {"vm": "a"}, "values": [1]}]}}',
            "not a valid load and timestamp",
        ),
        ('{"status": "error", "error": "bad query"}', "contains a Prometheus error.* bad query"),
        ('{"data": {"result": [', "is incomplete or invalid JSON"),
    ],
)
def test_files_without_usable_loads_are_refused_in_one_sentence(
    tmp_path: Path, text: str, mistake: str
) -> None:
    with pytest.raises(InvalidInput, match=mistake) as error:
        joined(tmp_path, text)
    assert "\n" not in str(error.value)


def test_readings_of_other_days_are_left_out(tmp_path: Path) -> None:
    rows = [f"2026-11-29 {hour:02d}:00,{vm},10" for vm in ("web-01", "007") for hour in range(4)]
    text = "\n".join(["time,vm,cpu [%]", *rows, "2026-10-01 00:00,db,90"])
    found = joined(tmp_path, text)
    assert len(loads_of(found)) == 2
    assert found.joined is not None
    assert found.joined.left_out == {
        "readings only on days that the other VMs do not cover": ["db"]
    }


def test_rarer_readings_are_no_gaps(tmp_path: Path) -> None:
    instants = [
        0,
        6,
        12,
        18,
        24,
        *range(25, 40),
        *range(43, 50),
    ]  # rare at first; three are missing
    rows = [f"2026-11-{1 + at // 24:02d} {at % 24:02d}:00,web-01,10" for at in instants]
    found = joined(tmp_path, "\n".join(["time,vm,cpu [%]", *rows]))
    assert found.joined is not None
    assert found.joined.counts == {FILLED: 3}


@pytest.mark.parametrize(
    "text",
    [
        GET_STAT,
        "Zeit;a;b\n29.11.2026 00:00;534;932\n",
        "time,a,b\n2026-11-29 00:00,534,932\n2026-11-29 01:00,534,932\n",
        # Eleven columns with a gap resemble the table of VMs of the Azure set.
        "Zeit;a;b;c;d;e;f;g;h;i;j\n29.11.2026 00:00;1;2;3;4;5;6;7;;9;10\n",
    ],
)
def test_a_table_of_loads_is_no_estate(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], text: str
) -> None:
    loads, file = tmp_path / "my loads.csv", tmp_path / "estate.yaml"
    loads.write_text(text)
    assert run(["import", str(loads), str(file)]) == 2
    assert f"{file} --loads '{loads}'" in " ".join(capsys.readouterr().err.split())
    assert not file.exists()


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("2026-11-29T00:30:00+01:00", "2026-11-29T01:30:00+01:00"),
        ("2026-11-29 00:30 UTC", "2026-11-29 01:30 UTC"),
        ("29.11.2026 00:30:00 CET", "29.11.2026 01:30:00 CET"),
        ("11/29/2026 12:30 AM AEST", "11/29/2026 1:30 AM AEST"),
        ("2026-11-29T00:30Z", "2026-11-29T02:30+01:00"),
    ],
)
def test_times_of_a_zone_are_local_ones(tmp_path: Path, first: str, second: str) -> None:
    text = f"time,vm,cpu [%]\n{first},web-01,10\n{second},web-01,20\n"
    imported = joined(tmp_path, text)
    assert loads_of(imported) == {"web-01": [10.0, 20.0]}
    assert imported.inventory.loads_from == "2026-11-29 00:30"


def test_clocks_that_are_set_back_repeat_no_hour(tmp_path: Path) -> None:
    times = ("02:00 CEST", "02:00 CET", "03:00 CET")
    rows = "".join(f"2026-10-25 {at},web-01,{at[1]}0\n" for at in times)
    assert loads_of(joined(tmp_path, f"time,vm,cpu [%]\n{rows}")) == {"web-01": [20.0, 20.0, 30.0]}


def test_a_zone_or_a_unit_that_changes_is_refused_with_its_place(tmp_path: Path) -> None:
    text = "time,vm,cpu\n2026-11-29 00:30 CET,web-01,10 %\n2026-11-29 01:30 {},web-01,{}\n"
    with pytest.raises(
        InvalidInput, match=r"line 3, column 'time'.* unknown time zone, XYZ; use UTC"
    ):
        joined(tmp_path, text.format("XYZ", "20 %"))
    with pytest.raises(InvalidInput, match=r"line 3, column 'cpu': '20 MHz' has a different unit"):
        joined(tmp_path, text.format("CET", "20 MHz"))
