"""The section on traces: the example loads, and the references have every format and key."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter.schema.workload_schema import TracesLoad
from cluster.files.traces.formats import Format
from tests.cluster.files.traces.files import bitbrains

pytestmark = pytest.mark.real_defaults

DOCS = Path(__file__).parents[4] / "docs"
PAGE = (DOCS / "guides/study.md").read_text(encoding="utf-8")
KEYS = (DOCS / "reference/file-keys.md").read_text(encoding="utf-8")
FIRST_CELL = re.compile(r"^\| `([^`]+)` \|", re.MULTILINE)


def test_the_example_is_a_whole_file(tmp_path: Path) -> None:
    bitbrains(tmp_path / "fastStorage" / "2013-8", [[(1, 10.0), (1, 20.0)]] * 3)
    (example,) = re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL)
    (tmp_path / "example.yaml").write_text(example)
    assert len(load(str(tmp_path / "example.yaml")).vms) == 3


def test_formats_and_keys_are_those_of_the_product() -> None:
    assert set(Format) <= set(FIRST_CELL.findall(PAGE))
    assert "(../reference/file-keys.md#vmsworkload-traces)" in PAGE
    section = KEYS.partition("# `vms[].workload` (traces)\n")[2].partition("\n#")[0]
    assert set(TracesLoad.key_names()) == set(FIRST_CELL.findall(section))
