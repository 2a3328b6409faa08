"""The word ``now`` as the date at which a datacenter begins."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.simulated.runs import provenance
from cluster.simulated.runs.manifest import read_manifest
from cluster.simulated.runs.record import record
from cluster.simulated.runs.replay import repeat
from cluster.simulated.runs.run import RunRequest

FILE = "hosts: [{name: cna-1, cores: 4, mhz: 2000, memory: 8GiB}]\nstarts_at: "


def written(folder: Path, date: str) -> Path:
    file = folder / "office.yaml"
    file.write_text(FILE + date)
    return file


@pytest.mark.parametrize("word", ["now", "' NOW '"])
def test_now_is_the_date_at_which_the_file_is_read(tmp_path: Path, word: str):
    before = datetime.now(UTC).replace(tzinfo=None)
    found = load(written(tmp_path, word)).starts_at
    assert timedelta() <= found - before < timedelta(minutes=1)


def test_other_words_are_refused(tmp_path: Path):
    with pytest.raises(DatacenterFileError, match="starts_at: 'today' is not a date; use now"):
        load(written(tmp_path, "today"))


def test_records_keep_the_date(tmp_path: Path):
    datacenter = load(written(tmp_path, "now"))
    record(RunRequest(datacenter, for_s=20.0), tmp_path / "run", provenance.current_origin())
    manifest = read_manifest(tmp_path / "run")
    assert manifest.request.datacenter.starts_at == datacenter.starts_at
    assert repeat(manifest).identical
