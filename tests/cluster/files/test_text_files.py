"""Datacenter files, experiments and traces in the encodings in which people save them."""

import codecs
from pathlib import Path

import pytest

from cluster.files.datacenter import DatacenterFileError, load
from cluster.files.datacenter.loader import MAX_FILE_BYTES
from cluster.files.datacenter.reading.text import read_text
from cluster.tools.chaos.file import load as load_experiment
from fusion.errors import InvalidInput
from fusion.spec import Trace

DATACENTER = """
datacenter: café
hosts: [{name: h, cores: 8, mhz: 2600, memory: 64GiB}]
vms: [{name: v, vcpus: 1, mhz: 1GHz, memory: 1GiB, workload: {kind: trace, file: trace.txt}}]
""".replace("café", "cafe # café")
EXPERIMENT = """
question: What happens in the café?
datacenter: datacenter.yaml
duration: 1m
faults: [{kind: host_crash, at: 5s, lasts: 20s, targets: h}]
hypotheses: [hosts_normal >= 1]
"""
ENCODINGS = {
    "utf-8": lambda text: text.encode(),
    "utf-8 with a mark": lambda text: text.encode("utf-8-sig"),
    "utf-16 little-endian": lambda text: codecs.BOM_UTF16_LE + text.encode("utf-16-le"),
    "utf-16 big-endian": lambda text: codecs.BOM_UTF16_BE + text.encode("utf-16-be"),
    "utf-32": lambda text: text.encode("utf-32"),
}


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("encoding", ENCODINGS)
def test_every_marked_encoding_is_read(tmp_path: Path, encoding: str, line_end: str) -> None:
    for name, text in (
        ("datacenter.yaml", DATACENTER),
        ("experiment.yaml", EXPERIMENT),
        ("trace.txt", "charge é\n12.5\n40 %\n"),
    ):
        (tmp_path / name).write_bytes(ENCODINGS[encoding](text.replace("\n", line_end)))
    loaded = load_experiment(str(tmp_path / "experiment.yaml"))
    assert loaded.experiment.question == "What happens in the café?"
    assert loaded.datacenter.name == "cafe"
    workload = loaded.datacenter.vms[0].spec.workload
    assert isinstance(workload, Trace)
    assert list(workload.samples) == [12.5, 40]


@pytest.mark.parametrize(
    ("content", "sentence"),
    [
        ("a\ncafé".encode("latin-1"), "line 2 has an invalid byte after 'caf', .*cp1252"),
        ("a\r\nb\rcafé".encode("latin-1"), "line 3 has an invalid byte"),
        ("abc".encode("utf-16-le"), "line 1 has a zero byte .* UTF-16.* with a byte-order mark"),
        (b"\xff\xfe\x00", "is not UTF-16 text: line 1 .* damaged"),
    ],
)
def test_what_is_in_no_such_encoding_is_refused(
    tmp_path: Path, content: bytes, sentence: str
) -> None:
    (file := tmp_path / "datacenter.yaml").write_bytes(content)
    for loader in (load, load_experiment):
        with pytest.raises(DatacenterFileError, match=f"{sentence}.* as UTF-8$"):
            loader(str(file))


@pytest.mark.parametrize("text", ["# Büro\n10\n20\n", "time,vm,cpu\n0,Büro,10\n300,Büro,20\n"])
def test_a_traces_workload_names_its_encoding(tmp_path: Path, text: str) -> None:
    (tmp_path / "day").mkdir()
    (tmp_path / "day" / "a").write_bytes(text.encode("cp1252"))

    def samples(keys: str) -> list[float]:
        written = DATACENTER.replace("trace, file: trace.txt", f"traces, folder: day{keys}")
        (file := tmp_path / "datacenter.yaml").write_bytes(written.encode())
        workload = load(str(file)).vms[0].spec.workload
        assert isinstance(workload, Trace)
        return list(workload.samples)

    assert samples(", encoding: cp1252") == [10, 20]
    for keys in ("", ", format: planetlab", ", encoding: ascii"):
        with pytest.raises(DatacenterFileError, match=r"invalid byte.*the workload's encoding key"):
            samples(keys)
    with pytest.raises(DatacenterFileError, match="encoding: 'klingon' is unknown"):
        samples(", encoding: klingon")


def test_a_file_past_the_limit_is_not_read_to_its_end(tmp_path: Path) -> None:
    path = tmp_path / "large.yaml"
    with path.open("wb") as file:
        file.truncate(MAX_FILE_BYTES * 1000)  # takes no space
    for loader in (load, load_experiment):
        with pytest.raises(DatacenterFileError, match="is too large; the limit is 16 MiB"):
            loader(str(path))


@pytest.mark.parametrize("size", [0, 65_535, 65_536, 65_537, 200_000])
def test_a_file_is_read_whole_up_to_its_limit(tmp_path: Path, size: int) -> None:
    file = tmp_path / "trace"
    file.write_text("7" * size)
    assert read_text(file, size) == read_text(file, 1 << 20) == "7" * size
    if size:
        with pytest.raises(InvalidInput, match="is too large"):
            read_text(file, size - 1)
