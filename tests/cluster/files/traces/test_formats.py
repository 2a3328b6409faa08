"""Traces of each format: loads, sizes, lifetimes, corrections and mistakes."""

from __future__ import annotations

import math
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster.files.importers.loads.files import read_loads
from cluster.files.traces.azure import REPEATED_VMS
from cluster.files.traces.formats import ALL, Format, read, recognised
from cluster.files.traces.selection import Selection
from cluster.files.traces.trace_set import CLIPPED, FILLED, TraceSet
from fusion.errors import InvalidInput
from fusion.spec import GIB
from tests.cluster.files.traces.files import azure, bitbrains

HOUR = 3600


def found(path: Path, selection: Selection = ALL) -> TraceSet:
    return read(path, "t", recognised(path), selection)


def loads(traces: TraceSet) -> list[list[float]]:
    return [vm.percent.tolist() for vm in traces.vms]


def lives(traces: TraceSet) -> list[tuple[float, float]]:
    return [(vm.created_s, vm.deleted_s) for vm in traces.vms]


# Bitbrains


def test_bitbrains_vms_are_there_while_they_have_cores(tmp_path: Path) -> None:
    folder = bitbrains(
        tmp_path / "2013-8",
        [
            [(1, 10.0), (1, 20.0), (1, 30.0)],
            [(0, 0.0), (2, 40.0), (2, 50.0)],
            [(4, 60.0), (0, 0.0), (0, 0.0)],
            [(0, 0.0)] * 3,
        ],
    )
    traces = found(tmp_path)  # the only folder in it
    assert recognised(folder) is Format.BITBRAINS
    assert loads(traces) == [[10, 20, 30], [40, 50], [60]]
    assert lives(traces) == [(0, math.inf), (300, math.inf), (0, 300)]
    assert [(vm.vcpus, vm.mhz, vm.memory_bytes / GIB) for vm in traces.vms] == [
        (1, 2000, 2),
        (2, 2000, 4),
        (4, 2000, 8),
    ]
    assert sum(traces.corrections.values()) == 1


def test_a_resized_vm_keeps_its_mhz(tmp_path: Path) -> None:
    traces = found(bitbrains(tmp_path, [[(1, 50.0), (2, 50.0), (2, 103.0)]]))
    assert loads(traces) == [[25, 50, 100]]
    assert traces.corrections[CLIPPED] == 1


def test_files_of_materna_have_dates_commas_and_no_speed(tmp_path: Path) -> None:
    text = (
        '"Timestamp";"CPU cores";"CPU capacity provisioned [MHZ]";"CPU usage [MHZ]";'
        '"CPU usage [%]";"Memory capacity provisioned [KB]"\n'
        '"05.11.2015 00:00:00";"2";"0";"480";"9,6";"4194304"\n'
        '"05.11.2015 00:05:00";"2";"0";"0";"0,3";"4194304"\n'
    )
    (tmp_path / "01.csv").write_text(text)
    (tmp_path / "01.csv.bak").write_text("old")
    (vm,) = found(tmp_path).vms
    assert (vm.vcpus, vm.mhz, vm.memory_bytes) == (2, 2500, 4 * GIB)
    assert vm.percent.tolist() == pytest.approx([9.6, 0.3])


@pytest.mark.parametrize("delimiter", [",", ";", "\t", ";\t"])
@pytest.mark.parametrize("by_time", [True, False])
def test_joined_files_with_a_column_of_vms(tmp_path: Path, delimiter: str, by_time: bool) -> None:
    vms = [[(1, 10.0), (1, 20.0), (1, 30.0)], [(2, 40.0), (2, 50.0), (2, 60.0)]]
    folder = bitbrains(tmp_path / "apart", vms, delimiter=delimiter)
    files = [(folder / f"{number}.csv").read_text().splitlines() for number in (1, 2)]
    rows = [
        (line, f"web-{n}{delimiter}{line}")
        for n, (_, *lines) in enumerate(files, 1)
        for line in lines
    ]
    if by_time:
        rows.sort()
    text = [f"VM{delimiter}{files[0][0]}", *(row for _, row in rows)]
    joined = tmp_path / "joined.csv"
    joined.write_text("\n".join(text))
    traces = found(joined)
    assert sorted(vm.name for vm in traces.vms) == ["web-1", "web-2"]
    assert sorted(loads(traces)) == [[10, 20, 30], [40, 50, 60]]
    assert len(found(joined, Selection(1)).vms) == 1


@pytest.mark.parametrize("title", ["value", "CPUUtilization", "Average [%]"])
def test_a_file_with_one_load_column_is_named_after_its_vm(tmp_path: Path, title: str) -> None:
    for vm, percent in (("db", 20), ("web", 30)):
        (tmp_path / f"{vm}.csv").write_text(f"timestamp,{title}\n2024-03-14 10:00,{percent}\n")
    assert [vm.name for vm in found(tmp_path).vms] == ["db", "web"]
    assert [series.name for series in read_loads(tmp_path).series] == ["db", "web"]


def test_joined_files_without_a_column_of_vms_are_refused(tmp_path: Path) -> None:
    folder = bitbrains(tmp_path, [[(1, 10.0), (1, 20.0)], [(2, 40.0), (2, 50.0)]])
    header, *first = (folder / "1.csv").read_text().splitlines()
    _, *second = (folder / "2.csv").read_text().splitlines()
    (folder / "2.csv").unlink()
    (folder / "1.csv").write_text("\n".join([header, *first, *second]))
    with pytest.raises(
        InvalidInput, match=r"goes backwards; .*, or add a VM column if the file covers several VMs"
    ):
        found(folder)
    (folder / "1.csv").write_text("\n".join([header, *sorted(first + second)]))
    with pytest.raises(InvalidInput, match=r"several readings per timestamp; .* add a vm column"):
        found(folder)


# Azure


def test_a_list_of_pods_is_no_table_of_azure(tmp_path: Path) -> None:
    pods = tmp_path / "pods.csv"
    pods.write_text(
        "name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,qos,pod_phase,creation_time,"
        "deletion_time,scheduled_time\npod-0,12000,16384,1,1000,,LS,Running,0,12537496,0\n"
    )
    assert recognised(pods) is not Format.AZURE


def test_a_table_of_loads_is_no_table_of_azure(tmp_path: Path) -> None:
    wide = tmp_path / "wide.csv"
    wide.write_text("Zeit" + ";vm" * 10 + "\n29.11.2026 00:00" + ";534,0" * 10 + "\n")
    assert recognised(wide) is not Format.AZURE


def test_azure_vms_have_their_readings_from_their_creation_on(tmp_path: Path) -> None:
    end = 4 * HOUR
    vms = [(0, end, "2", "4"), (600, 1200, ">24", ">64"), (0, 300, "1", "0.75"), (0, 0, "1", "2")]
    traces = found(azure(tmp_path / "azure", vms, readings=3))
    assert lives(traces) == [(0, math.inf), (600, 1200), (0, 300), (0, 300)]
    assert loads(traces)[1:] == [[10, 17, 10], [20, 27], [30.5]]
    assert [(vm.vcpus, vm.memory_bytes / GIB) for vm in traces.vms] == [
        (2, 4),
        (30, 70),
        (1, 0.75),
        (1, 2),
    ]
    assert [vm.name for vm in found(tmp_path / "azure", Selection(1)).vms] == ["vm-0"]


def test_azure_vms_that_are_there_twice_count_once(tmp_path: Path) -> None:
    table = azure(tmp_path / "azure", [(0, 600, "1", "1")], readings=1) / "vmtable.csv.gz"
    table.write_bytes(2 * table.read_bytes())
    traces = found(tmp_path / "azure")
    assert (len(traces.vms), traces.corrections[REPEATED_VMS]) == (1, 1)


# Huawei-East-1


def test_huawei_has_creations_and_deletions(tmp_path: Path) -> None:
    path = tmp_path / "east.csv"
    path.write_text("vmid,cpu,memory,time,type\n0,1,2,0,0\n1,4,8,60,0\n0,1,2,90,1\n7,2,4,95,1\n")
    traces = found(path)
    assert recognised(tmp_path) is Format.HUAWEI_EAST_1
    assert lives(traces) == [(0, 90), (60, math.inf), (0, 95)]
    assert [vm.vcpus for vm in traces.vms] == [1, 4, 2]


# Plain CSV

ROWS = "time,vm,cpu,vcpus\n0,a,10,2\n0,b,20,4\n60,a,30,2\n180,a,50,2\n180,b,60,4\n"


@pytest.mark.parametrize(
    "text",
    [
        ROWS,
        "time,a,b\n0,10,20\n60,30,\n120,,\n180,50,60\n",
        "Loads of March\n\n" + ROWS.replace(",", ";"),
        "﻿" + ROWS.replace("vm,cpu", "VM,CPU [%]"),
        ROWS.replace("\n0,", "\n2024-02-29 23:59,")
        .replace("\n60,", "\n2024-03-01 00:00,")
        .replace("\n180,", "\n2024-03-01T00:02:00Z,"),
        # As Windows in the USA writes times, with a narrow blank before PM.
        ROWS.replace("\n0,", "\n2/29/2024 11:59:00 PM,")
        .replace("\n60,", "\n3/1/2024 12:00:00\u202fAM,")
        .replace("\n180,", "\n3/1/2024 12:02 a.m.,"),
        ROWS.replace("\n0,", "\n29 Feb 2024 23:59,")
        .replace("\n60,", '\n"March 1, 2024 12:00 AM",')
        .replace("\n180,", "\n01-Mar-2024 00:02:00,"),
        # Minutes, and day numbers of a spreadsheet.
        ROWS.replace("time", "time [min]").replace("\n60,", "\n1,").replace("\n180,", "\n3,"),
        ROWS.replace("\n0,", "\n45351.9993056,")
        .replace("\n60,", "\n45352,")
        .replace("\n180,", "\n45352.0013889,"),
        ROWS.replace("vm,cpu,vcpus", "VM Name,CPU Usage [%],Cores"),
        "a [%],time,b (avg)\n10,0,20\n30,60,\n,120,\n50,180,60\n",
        ROWS.replace("time", "time_ns")
        .replace("0,a", "0000000000,a")
        .replace("0,b", "0000000000,b"),
        # Microseconds since 1970, and days beside the time of the day.
        ROWS.replace("\n0,", "\n1700000000000000,")
        .replace("\n60,", "\n1700000060000000,")
        .replace("\n180,", "\n1700000180000000,"),
        ROWS.replace("time", "time,date")
        .replace("\n0,", "\n23:59,29.02.2024,")
        .replace("\n60,", "\n00:00,01.03.2024,")
        .replace("\n180,", "\n00:02,01.03.2024,"),
    ],
)
def test_forms_of_a_table(tmp_path: Path, text: str) -> None:
    path = tmp_path / "loads.csv"
    path.write_text(text, encoding="utf-8")
    traces = found(path)
    assert [vm.name for vm in traces.vms] == ["a", "b"]
    assert traces.interval_s == 60
    assert loads(traces) == [[10, 30, 30, 50], [20, 20, 20, 60]]
    assert traces.corrections[FILLED] == 3


SIZED = "time,vm,{},vcpus,mhz,memory [MiB]\n0,a,{},2,{},{}\n300,a,{},2,{},{}\n"


@pytest.mark.parametrize(
    ("column", "load", "mhz", "memory"),
    [
        ("cpu", "25", "2400", "4096"),
        ("cpu [%]", "25 %", '"2,400"', '"4,096"'),
        ("cpu [MHz]", "1200", "2.4GHz", "4GiB"),
        ("cpu (GHz)", "1.2", "2 400", "4 096"),
        ("cpu [MHz]", '"1,200.0"', '"2,400.0"', '"4,096.0"'),
        ("CPU [cores]", "0.5", "2.400", "4096"),
        ("cpu [share of vCPUs]", "0.25", "2400", "4096.0"),
        ("cpu [MHz],cpu [%]", "77,25", "2400", "4096"),
        ("cpu_mhz", "1200", "2400", "4096"),
        ("CPU (vCPUs)", "0.5", "2400", "4096"),
        ("cpu [% of a core]", "50", "2400", "4096"),
        ("cpu_ratio", "0.25", "2400", "4096"),
    ],
)
def test_units_and_separators(
    tmp_path: Path, column: str, load: str, mhz: str, memory: str
) -> None:
    path = tmp_path / "loads.csv"
    path.write_text(SIZED.format(column, *2 * (load, mhz, memory)))
    (vm,) = found(path).vms
    assert vm.percent.tolist() == [25, 25]
    assert (vm.vcpus, vm.mhz, vm.memory_bytes) == (2, 2400, 4 * GIB)


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        (("1.200", "850"), [25, 17.708]),
        (("1.200", "850,5"), [25, 17.719]),
        (("1.200", "2400"), [0.025, 50]),
        (("1,200", "0,5"), [0.025, 0.01]),
        (("1.200,0", "1.200"), [25, 25]),
    ],
)
def test_other_cells_tell_thousands_from_decimals(
    tmp_path: Path, rows: tuple[str, str], expected: list[float]
) -> None:
    path = tmp_path / "loads.csv"
    lines = [f"{300 * at};{load};2;2400\n" for at, load in enumerate(rows)]
    path.write_text("time;cpu [MHz];vcpus;mhz\n" + "".join(lines))
    assert loads(found(path)) == [pytest.approx(expected, abs=1e-3)]


@pytest.mark.parametrize("unit", ["memory_gib", "memory [GiB]", "mem_gib", "RAM GiB"])
def test_units_at_the_end_of_a_name(tmp_path: Path, unit: str) -> None:
    (tmp_path / "a.csv").write_text(f"time,cpu,{unit},core_mhz,memory %\n0,5,4,2400,70\n")
    (vm,) = found(tmp_path).vms
    assert (vm.memory_bytes, vm.mhz) == (4 * GIB, 2400)


def test_numbers_of_rows_do_not_tell_vms_apart(tmp_path: Path) -> None:
    (tmp_path / "a.csv").write_text("id,time,vm,cpu\n1,0,a,10\n2,0,a,20\n3,300,a,5\n")
    assert loads(found(tmp_path)) == [[15, 5]]


def test_a_vm_that_migrates_stays_one(tmp_path: Path) -> None:
    rows = [f"{300 * at},{'x' if at < 20 else 'y'},a,10\n" for at in range(40)]
    rows.insert(20, "5700,y,a,30\n")
    (tmp_path / "a.csv").write_text("time,host,vm,cpu\n" + "".join(rows))
    assert loads(found(tmp_path)) == [[10] * 19 + [20] + [10] * 20]


def test_milliseconds_of_many_days_stay_milliseconds(tmp_path: Path) -> None:
    rows = "".join(f"{day * 86_400_000},5\n" for day in range(9))
    (tmp_path / "a.csv").write_text("time [ms],cpu\n" + rows)
    assert found(tmp_path).vms[0].percent.tolist() == [5] * 9


def test_a_vm_lives_from_its_first_reading_to_its_last(tmp_path: Path) -> None:
    early = "".join(f"{at},5\n" for at in range(0, 601, 300))
    late = "".join(f"{at},5\n" for at in range(900, 9001, 300))
    (tmp_path / "early.csv").write_text("time,cpu\n" + early)
    (tmp_path / "late.csv").write_text("time,cpu\n" + late)
    assert lives(found(tmp_path)) == [(0, 900), (900, math.inf)]


# Parts


def test_a_part_of_the_time_begins_at_the_launch(tmp_path: Path) -> None:
    steady = [(1, float(load)) for load in range(20)]
    early, late = [(1, 50.0)] * 4 + [(0, 0.0)] * 16, [(0, 0.0)] * 8 + [(1, 60.0)] * 12
    never = [(0, 0.0)] * 19 + [(1, 1.0)]
    folder = bitbrains(tmp_path, [steady, early, late, never])
    part = found(folder, Selection(begin_s=900, end_s=3000))
    assert [vm.name for vm in part.vms] == ["1", "2", "3"]
    assert loads(part) == [[3, 4, 5, 6, 7, 8, 9], [50], [60, 60]]
    assert lives(part) == [(0, math.inf), (0, 300), (1500, math.inf)]
    with pytest.raises(InvalidInput, match="the trace ends after 1h40m; use a shorter skip"):
        found(folder, Selection(begin_s=86400))


def test_readings_after_the_wanted_time_are_not_read(tmp_path: Path) -> None:
    folder = azure(tmp_path / "azure", [(0, 3000, "1", "1"), (1500, 3000, "1", "1")], readings=2)
    (folder / "readings" / "vm_cpu_readings-file-2-of-2.csv.gz").write_text("broken")
    assert loads(found(folder, Selection(end_s=900))) == [[0, 7, 0]]


# Mistakes


def write(name: str, text: str) -> Callable[[Path], Path]:
    def written(folder: Path) -> Path:
        (folder / name).write_text(text)
        return folder / name

    return written


@pytest.mark.parametrize(
    ("make", "mistake"),
    [
        (
            write("a.csv", "time,vm,cpu\n300,a,1\n0,a,1\n"),
            "t, line 3, column 'time': time goes backwards for VM 'a'; sort the rows by time",
        ),
        (write("a.csv", "time,cpu\n0,x\n"), "t, line 2, column 'cpu': 'x' is not a number"),
        (
            write("a.csv", "time,cpu\n0,-3\n"),
            "t, line 2, column 'cpu': a load of -3 % is negative; it must be between 0 and 100",
        ),
        (
            write("a.csv", "time,cpu\n01/02/2024 00:00,3\n"),
            "t, line 2, column 'time': '01/02/2024 00:00' could start with the day or the month; "
            "use dates like 2024-12-31 23:55",
        ),
        (
            write("a.csv", "time,cpu [MHz],vcpus\n0,72,2\n"),
            "t, line 2, column 'cpu [MHz]': this unit needs the VM's size; add mhz as columns, or "
            "use percent",
        ),
        (
            write("a.csv", "time,cpu [parsecs]\n0,72\n"),
            "t, line 1, column 'cpu [parsecs]': unknown unit 'parsecs'; use percent, MHz or cores",
        ),
        (
            write("a.csv", "time,a [MHz],b [MHz]\n0,72,80\n"),
            "t, line 1, column 'a [MHz]': use percent, or one row per reading with the columns "
            "time, vm, cpu [MHz], vcpus and mhz",
        ),
        (
            write("a.csv", "time,vm,load\n0,a,80\n"),
            "t, line 1, column 'vm': there is no cpu column to go with it; rename the load column "
            "to cpu",
        ),
        (
            write("a.csv", 'time,cpu,vcpus,mhz,memory [GiB]\n0,5,2,2400,"1,024"\n'),
            "t, line 2, column 'memory [GiB]': '1,024' is ambiguous: the comma could be a decimal "
            "mark or a thousands separator; use a decimal point, or no separator",
        ),
        (
            write("a.csv", "time,cpu,mhz\n0,5,2.4\n"),
            "t, line 2, column 'mhz': 2.4 MHz is too small for a core; did you mean 2.4GHz?",
        ),
        (
            write("a.csv", "time,cpu\n0,5\n0,6\n300,5\n300,6\n"),
            "t has several readings per timestamp; if they are for different VMs, add a vm column",
        ),
        (write("a.csv", "time,cpu\n"), "t has no readings after its header"),
        (
            write("a.csv", "time,\n0,\n"),
            "t, line 1, column 'time': there is no cpu column to go with it; add one",
        ),
        (
            write("a.csv", "time;cpu [MHz];vcpus;mhz\n0;1.200;2;2400\n300;2.400;2;2400\n"),
            "t, line 2, column 'cpu [MHz]': '1.200' could be 1.2 or 1200; replace it with one of "
            "these",
        ),
        (
            write("a.csv", "time [weeks],cpu\n1,5\n"),
            "t, line 2, column 'time [weeks]': '1' has an unknown unit, 'weeks'; use seconds",
        ),
        (
            write("a.csv", "time,cluster,vm,cpu\n0,x,a,5\n0,y,a,6\n"),
            "t, line 3, column 'vm': there are several VMs named 'a', or several values for one "
            "VM; keep one of them, or give them different names",
        ),
        (
            write("a.csv", "time,a,b,a\n0,5,6,7\n"),
            "t, line 1, column 'a': VM 'a' already has a column; delete or rename one of them",
        ),
        (
            write("a.csv", "time,a,b\n0,5,8505\n"),
            "t, line 2, column 'b': a load of 8,505 % is too high; check the unit in the column "
            "name, as in cpu [MHz]",
        ),
        (
            write("a.csv", "time,cpu,vcpus\n0,5,-2\n"),
            "t, line 2, column 'vcpus': '-2' is not a number of vCPUs; use a whole number up to "
            "4096",
        ),
        (
            write("a.csv", "vmid,cpu,memory,time,type\n0,1,2,9,0\n1,1,2,3,0\n"),
            "t, line 3, column 'time': time goes backwards; sort the rows by time",
        ),
    ],
)
def test_mistakes_have_their_place(
    tmp_path: Path, make: Callable[[Path], Path], mistake: str
) -> None:
    path = make(tmp_path)
    with pytest.raises(InvalidInput) as refused:
        found(path)
    assert str(refused.value) == mistake


def test_bitbrains_rows_that_run_backwards(tmp_path: Path) -> None:
    folder = bitbrains(tmp_path, [[(1, 10.0), (1, 20.0)]])
    header, first, second = (folder / "1.csv").read_text().splitlines()
    (folder / "1.csv").write_text("\n".join([header, second, first]))
    place = r"^t/1.csv, line 3, column 'Timestamp \[ms\]': time goes"
    with pytest.raises(InvalidInput, match=place):
        found(folder)
