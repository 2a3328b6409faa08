"""Files, locks and names behave alike on all systems."""

import os
import sys
import threading
from pathlib import Path

import pytest

from cluster.system import file_names, files, locks, shell
from fusion.errors import InvalidInput, Refused


@pytest.fixture
def system(monkeypatch):
    """Give a function that lets only the checks of names and of quotes see another system."""

    def become(platform):
        for module in (file_names, shell):
            monkeypatch.setattr(module, "sys", type("Sys", (), {"platform": platform}))

    return become


def test_readers_get_whole_contents_while_a_file_is_replaced(tmp_path):
    file = tmp_path / "record"
    contents = [letter * 100_000 for letter in (b"a", b"b")]
    files.write_atomically(file, contents[0])
    is_written = threading.Event()
    read = set()

    def read_all_the_time():
        while not is_written.wait(0.002):
            read.add(files.read_bytes(file))

    reader = threading.Thread(target=read_all_the_time)
    reader.start()
    try:
        for number in range(200):
            files.write_atomically(file, contents[number % 2])
    finally:
        is_written.set()
        reader.join()
    assert read <= set(contents)
    assert [each.name for each in tmp_path.iterdir()] == ["record"]


def test_a_failed_write_leaves_no_draft(tmp_path, monkeypatch):
    monkeypatch.setattr(files, "_PATIENCE_S", 0.0)
    (tmp_path / "folder" / "entry").mkdir(parents=True)
    with pytest.raises(OSError):
        files.write_atomically(tmp_path / "folder", "text")
    assert [each.name for each in tmp_path.iterdir()] == ["folder"]


def test_line_ends_and_positions_stay(tmp_path):
    file = tmp_path / "lines"
    files.write_atomically(file, "one\ntwo\n", is_durable=True)
    descriptor = os.open(file, os.O_RDWR | files.BINARY)
    assert files.read_at(descriptor, 4, 4) == b"two\n"
    assert os.read(descriptor, 4) == b"one\n"
    files.overwrite_start(descriptor, b"1\n")
    os.close(descriptor)
    with files.open_for_last_time(file) as opened:
        assert opened.read() == b"1\ne\ntwo\n"
    assert not file.exists()


def test_a_lock_has_one_holder_and_hides_no_content(tmp_path):
    file = tmp_path / "ports"
    file.write_bytes(b"17000")
    first, second = (os.open(file, os.O_RDWR) for _ in range(2))
    assert locks.try_lock(first)
    assert not locks.try_lock(second)
    assert file.read_bytes() == b"17000"
    locks.unlock(first)
    locks.lock(second)
    assert not locks.try_lock(first)
    os.close(first)
    locks.close_and_remove(second, file.unlink)
    assert not file.exists()


def test_a_folder_can_be_locked(tmp_path):
    first, second = (locks.open_folder(tmp_path) for _ in range(2))
    assert locks.is_of_folder(first, tmp_path)
    assert locks.try_lock(first)
    assert not locks.try_lock(second)
    os.close(first)
    assert locks.try_lock(second)
    os.close(second)


@pytest.mark.parametrize(
    ("platform", "names", "cause"),
    [
        ("win32", ["san", "SAN"], "is case-insensitive"),
        ("darwin", ["san", "SAN"], "is case-insensitive"),
        ("darwin", ["san", "san", "nul", "a."], None),
        ("win32", ["NUL"], "NUL is a device"),
        ("win32", ["lpt1.example.org"], "lpt1 is a device"),
        ("win32", ["lpt10", "console", "a.nul", "com"], None),
        ("win32", ["a."], "drops trailing dots"),
    ],
)
def test_names_that_a_system_confuses_are_refused(system, tmp_path, platform, names, cause):
    system(platform)
    owners = [(f"array {name}", name) for name in names]
    if cause is None:
        assert file_names.check_file_names(tmp_path, owners) is None
    else:
        with pytest.raises(Refused, match=cause):
            file_names.check_file_names(tmp_path, owners)


@pytest.mark.parametrize(
    ("platform", "path", "cause"),
    [
        ("win32", "db 12:30.vm", "doesn't allow :"),
        ("win32", "what?/report.html", r"doesn't allow \?"),
        ("win32", "reports/con.html", "con is a device"),
        ("win32", "../my café/console.html", None),
        ("darwin", "con/db 12:30?.vm", None),
    ],
)
def test_an_output_needs_a_name_that_the_system_can_have(system, tmp_path, platform, path, cause):
    system(platform)
    if cause is None:
        assert file_names.check_output_path(tmp_path / path) is None
    else:
        with pytest.raises(InvalidInput, match=cause):
            file_names.check_output_path(tmp_path / path)


def test_a_file_refers_to_another_one_with_slashes(tmp_path):
    estate = tmp_path / "my estates" / "shop.yaml"
    assert file_names.written_from(tmp_path / "report", estate) == "../my estates/shop.yaml"
    if sys.platform == "win32":
        assert file_names.written_from(Path("Y:/report"), Path("X:/shop.yaml")) == "X:/shop.yaml"


@pytest.mark.skipif(sys.platform != "linux", reason="other systems are not asked")
def test_on_linux_the_file_system_decides(tmp_path, monkeypatch):
    owners = [("array san", "san"), ("array SAN", "SAN"), ("array nul", "nul")]
    file_names.check_file_names(tmp_path / "new", owners)
    assert list(tmp_path.iterdir()) == []

    def exists_in_any_case(path):
        return path.name.lower() in (each.name.lower() for each in path.parent.iterdir())

    monkeypatch.setattr(Path, "exists", exists_in_any_case)  # as on a drive of Windows in WSL
    with pytest.raises(Refused, match="array SAN and array san"):
        file_names.check_file_names(tmp_path / "new", owners)


@pytest.mark.parametrize(
    ("platform", "line"),
    [
        ("linux", r"""fusion 'C:\a.yaml' 'my é.yaml' 'say "a"' ''"""),
        ("win32", r'''fusion C:\a.yaml "my é.yaml" "say ""a""" ""'''),
    ],
)
def test_commands_are_quoted_for_the_shell_of_the_system(system, platform, line):
    system(platform)
    assert shell.join(["fusion", r"C:\a.yaml", "my é.yaml", 'say "a"', ""]) == line
