"""One set of rules for text tables, in everything that reads them."""

from __future__ import annotations

import gzip
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster.cli.main import run
from cluster.files import tables
from cluster.files.datacenter import load
from cluster.files.importers.loads.files import read_loads
from cluster.files.importers.loads.readings import Hints
from cluster.files.importers.places import sheets_of
from cluster.files.importers.rvtools.reader import read_folder
from cluster.files.importers.tariffs.reader import read_readings
from cluster.files.tables import Notation
from cluster.files.text_encoding import WrongEncoding
from cluster.files.traces import formats
from cluster.tools.console.older_runs import TableRun
from fusion.errors import InvalidInput
from tests.cluster.files.importers.exports import HOSTS, VMS, export

#: Turns a table with commas into the content of a file.
Save = Callable[[str], bytes]
#: Saves a table with a name in it to a folder, and returns the name as it is read.
Reader = Callable[..., str]

BLOCK = 1 << 16


def saved(file: Path, save: Save, text: str) -> Path:
    file.write_bytes(save(text))
    return file


def of_traces(folder: Path, save: Save, name: str, encoding: str | None = None) -> str:
    file = saved(folder / "t.csv", save, f"time,vm,cpu\n0,{name},10\n300,{name},20\n")
    form = formats.recognised(file, encoding)
    return formats.read(file, file.name, form, encoding=encoding).vms[0].name


def of_loads(folder: Path, save: Save, name: str, encoding: str | None = None) -> str:
    file = saved(folder / "t.csv", save, f"time,vm,cpu [%]\n0,a,10\n0,{name},10\n")
    return read_loads(file, hints=Hints(Notation(encoding))).series[-1].name


def of_mean_loads(folder: Path, save: Save, name: str, encoding: str | None = None) -> str:
    saved(folder / "t.csv", save, f"vm,cpu [%]\na,10\n{name},10\n")
    return read_loads(folder, hints=Hints(Notation(encoding))).summaries[-1].name


def of_inventory(folder: Path, save: Save, name: str, encoding: str | None = None) -> str:
    saved(folder / "RVTools_tabvHost.csv", save, HOSTS)
    saved(folder / "RVTools_tabvInfo.csv", save, VMS.replace("\ndb,", f"\n{name},"))
    return read_folder(folder, encoding).vms[1].name


def of_places(folder: Path, save: Save, name: str, encoding: str | None = None) -> str:
    file = saved(folder / "t.csv", save, f"host,rack\na,r1\nb,{name}\n")
    return str(sheets_of(file, encoding)[0].rows[-1][1])


def of_recorded_run(folder: Path, save: Save, name: str) -> str:
    saved(folder / "hosts.csv", save, f"time_s,host,state\n0,a,normal\n0,{name},normal\n")
    saved(folder / "vms.csv", save, "time_s,vm,state,host\n0,i-1,running,a\n")
    return str(TableRun(folder).document["about"]["hosts"][-1])


def late(text: str) -> bytes:
    """Return a table in Windows-1252 with empty lines, so that the name comes after two blocks."""
    at = text.rfind("\n", 0, max(text.find("Büro"), 0)) + 1
    if text.count("Büro") > 1:  # a trace has it in each row
        at = text.index("\n") + 1
    return (text[:at] + "\n" * (2 * BLOCK if at else 0) + text[at:]).encode("cp1252")


FORMS: dict[str, Save] = {
    "utf-8": str.encode,
    "utf-8 with a mark": lambda text: text.encode("utf-8-sig"),
    "utf-16": lambda text: text.encode("utf-16"),
    "utf-16, big end first": lambda text: f"\ufeff{text}".encode("utf-16-be"),
    "utf-32": lambda text: text.encode("utf-32"),
    "gzip": lambda text: gzip.compress(text.encode()),
    "gzip, utf-16": lambda text: gzip.compress(text.encode("utf-16")),
    "semicolons": lambda text: text.replace(",", ";").encode(),
    "tabs": lambda text: text.replace(",", "\t").encode(),
    "bars": lambda text: text.replace(",", "|").encode(),
    "a named separator": lambda text: f"sep=,\n{text}".replace(",", "~").encode(),
    "line ends of Windows": lambda text: text.replace("\n", "\r\n").encode(),
    "line ends of Mac OS": lambda text: text.replace("\n", "\r").encode(),
}
OF_IMPORTS = [of_loads, of_mean_loads, of_inventory, of_places, of_traces]
READERS = [*OF_IMPORTS, of_recorded_run]


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("reader", READERS)
def test_every_reader_takes_every_form(tmp_path: Path, reader: Reader, form: str) -> None:
    assert reader(tmp_path, FORMS[form], "Büro") == "Büro"


@pytest.mark.parametrize(
    ("encoding", "name", "needs_naming"),
    [
        ("utf-8", "数据库", False),
        ("utf-8-sig", "Büro", False),
        ("utf-16", "数据库", False),
        ("utf-16-le", "Büro", True),
        ("cp1252", "Büro", True),
        ("latin-1", "Société", True),
        ("cp1250", "Łódź", True),
        ("cp1251", "Сервер", True),
        ("gbk", "数据库", True),
        ("big5", "資料庫", True),
        ("shift_jis", "サーバー", True),
    ],
)
@pytest.mark.parametrize("reader", OF_IMPORTS)
def test_a_name_is_read_right_or_refused(
    tmp_path: Path, reader: Reader, encoding: str, name: str, needs_naming: bool
) -> None:
    def save(text: str) -> bytes:
        return text.encode(encoding)

    assert reader(tmp_path, save, name, encoding) == name
    if needs_naming:
        with pytest.raises(WrongEncoding, match=r"is not UTF-8 text: line \d"):
            reader(tmp_path, save, name)
    else:
        assert reader(tmp_path, save, name) == name


@pytest.mark.parametrize("save", [late, lambda text: gzip.compress(late(text))])
@pytest.mark.parametrize("reader", READERS)
def test_a_late_letter_is_refused_with_its_line(tmp_path: Path, reader: Reader, save: Save) -> None:
    with pytest.raises(WrongEncoding, match=r"line 13107\d has an invalid byte"):
        reader(tmp_path, save, "Büro")


@pytest.mark.parametrize("source", ["day", "day/t.csv", "day/t.csv.gz"])
def test_an_import_of_traces_writes_their_encoding(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], source: str
) -> None:
    content = "time,vm,cpu\n0,Büro,10\n300,Büro,20\n".encode("cp1252")
    (tmp_path / "day").mkdir()
    if source.endswith(".gz"):
        (tmp_path / source).write_bytes(gzip.compress(content))
    else:
        (tmp_path / "day/t.csv").write_bytes(content)
    command = ["import", str(tmp_path / source), file := str(tmp_path / "estate.yaml")]
    assert run(command) == 2
    refusal = " ".join(capsys.readouterr().err.split())
    assert "line 2 has an invalid byte" in refusal
    assert refusal.endswith("or name its encoding with --encoding")
    assert run([*command, "--encoding", "cp1252"]) == 0
    assert len(load(file).vms) == 1


def test_an_optional_sheet_in_a_code_page_is_not_left_out(tmp_path: Path) -> None:
    folder = export(tmp_path / "export")
    (folder / "RVTools_tabvCluster.csv").write_bytes("Name,Note\nprod,Büro\n".encode("cp1252"))
    with pytest.raises(WrongEncoding, match=r"vCluster\.csv is not UTF-8 text: line 2"):
        read_folder(folder)


@pytest.mark.parametrize("form", FORMS)
def test_tariffs_take_every_form(tmp_path: Path, form: str) -> None:
    text = "time,price [EUR/MWh],note\n2025-01-31 08:00,100,\n2025-01-31 09:00,200,Büro\n"
    expected = repr(read_readings(saved(tmp_path / "t.csv", str.encode, text)))
    assert repr(read_readings(saved(tmp_path / "t.csv", FORMS[form], text))) == expected


@pytest.mark.parametrize(
    ("named", "save"),
    [
        ("gbk", lambda text: text.encode("gbk")),
        ("gbk", lambda text: gzip.compress(text.encode("gbk"))),
        ("gbk", lambda text: text.encode("utf-16")),  # its mark counts
        ("utf-16", lambda text: text.encode("utf-16-le")),
    ],
)
@pytest.mark.parametrize("reader", OF_IMPORTS)
def test_imports_take_a_named_encoding(
    tmp_path: Path, reader: Reader, named: str, save: Save
) -> None:
    assert reader(tmp_path, save, "数据库", named) == "数据库"


@pytest.mark.parametrize(
    ("named", "reason"),
    [
        ("klingon", "^--encoding: .* is unknown"),
        ("hex", "^--encoding: .* is unknown"),
        ("ascii", "is not ASCII text: line .* another encoding"),
    ],
)
@pytest.mark.parametrize("reader", OF_IMPORTS)
def test_a_wrong_encoding_is_refused(
    tmp_path: Path, reader: Reader, named: str, reason: str
) -> None:
    with pytest.raises(InvalidInput, match=reason):
        reader(tmp_path, str.encode, "Büro", named)


@pytest.mark.parametrize(
    ("save", "reason"),
    [
        (lambda text: text.encode("utf-16-le"), "is not a text file"),
        (lambda text: gzip.compress(text.encode())[:-12], "cannot be unpacked"),
    ],
)
@pytest.mark.parametrize("reader", READERS)
def test_other_files_are_refused(tmp_path: Path, reader: Reader, save: Save, reason: str) -> None:
    with pytest.raises(InvalidInput, match=reason):
        reader(tmp_path, save, "Büro")


def test_the_encoding_of_an_import_is_that_of_its_loads_too(tmp_path: Path) -> None:
    names = ("数据库", "应用")
    folder, loads = export(tmp_path / "export"), tmp_path / "loads.csv"
    vms = VMS.replace("\nweb-01,", f"\n{names[0]},").replace("\ndb,", f"\n{names[1]},")
    (folder / "RVTools_tabvInfo.csv").write_text(vms, encoding="gbk")
    rows = [f"2026-03-02 10:{minute}:00,{name},1200\n" for name in names for minute in (10, 15)]
    loads.write_text("time,vm,cpu [MHz]\n" + "".join(rows), encoding="gbk")
    options = ["--loads", str(loads), "--encoding", "gbk"]
    assert run(["import", str(folder), str(tmp_path / "estate.yaml"), *options]) == 0
    assert len(list((tmp_path / "estate-loads").iterdir())) == 2


def test_json_stays_in_utf_8_beside_tables_in_another_encoding(tmp_path: Path) -> None:
    file = tmp_path / "loads.json"
    file.write_text('[{"metric": {"vm": "Büro"}, "values": [[0, "1"]]}]', encoding="utf-8")
    assert read_loads(file, hints=Hints(Notation("ascii"))).series[0].name == "Büro"


def test_the_sheets_of_an_export_may_be_gzipped(tmp_path: Path) -> None:
    packed = export(tmp_path / "export")
    for file in list(packed.iterdir()):
        file.with_suffix(".csv.gz").write_bytes(gzip.compress(file.read_bytes()))
    (packed / "RVTools_tabvInfo.csv").unlink()
    assert [vm.name for vm in read_folder(packed).vms] == ["web-01", "db", "007"]


@pytest.mark.parametrize("before", range(BLOCK - 5, BLOCK + 1))
@pytest.mark.parametrize("encoding", ["utf-8", "cp1252"])
def test_letters_and_line_ends_may_cross_blocks(tmp_path: Path, before: int, encoding: str) -> None:
    lines = ["x" * before + "€", "ü" * 2 * BLOCK, "é"]
    (tmp_path / "t").write_bytes("\r\n".join(lines).encode(encoding))
    with tables.open_lines(tmp_path / "t", encoding) as file:
        assert "".join(file).split("\n") == lines


def test_the_beginning_of_a_file_is_read_without_its_rest(tmp_path: Path) -> None:
    cut = gzip.compress(b"time,cpu\n" + b"0,1\n" * BLOCK)[:-12]
    (tmp_path / "t").write_bytes(cut)
    assert tables.first_lines(tmp_path / "t", 2) == ["time,cpu\n", "0,1\n"]


def test_the_limit_of_size_applies_to_the_unpacked_file(tmp_path: Path) -> None:
    (tmp_path / "t").write_bytes(gzip.compress(b"0,1\n" * (1 << 19)))
    with (
        pytest.raises(InvalidInput, match="is too large; the limit is 1 MiB"),
        tables.open_lines(tmp_path / "t", most_bytes=1 << 20) as file,
    ):
        list(file)


@pytest.mark.parametrize(
    ("content", "sentence"),
    [
        ("a,b\nweb".encode("utf-16") + b"\x00\xd8x\x00", "not UTF-16 text: line 2 .* after 'web'"),
        ("a,b\nweb".encode("utf-16")[:-1], "not UTF-16 text: line 2 .* damaged"),
        (b"\xef\xbb\xbfa,b\nB\xfcro\n", "not UTF-8 text: line 2 .* after 'B'.* damaged"),
        ("ü\n".encode() + b"a,b\n" * 40_000 + b"B\xfcro\n", "not UTF-8 text: line 40002 "),
        (b"a,b\n\x81\x8d\n", "not UTF-8 text: line 2 .* code page"),
    ],
    ids=["half a pair", "cut off", "marked", "two encodings", "another encoding"],
)
def test_damaged_letters_are_refused(tmp_path: Path, content: bytes, sentence: str) -> None:
    file = tmp_path / "table.csv"
    file.write_bytes(content)
    with pytest.raises(InvalidInput, match=sentence), tables.open_lines(file) as lines:
        list(lines)
