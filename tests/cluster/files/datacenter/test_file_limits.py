"""Small files that stand for more than the limits allow."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.datacenter.loader import load
from cluster.files.datacenter.reading import document
from cluster.files.datacenter.schema.mistakes import DatacenterFileError

HOST = "hosts: [{name: h, cores: 8, mhz: 2600, memory: 64GiB}]\n"
GROUP = "name: 'v{}', count: 100000, vcpus: 1, mhz: 2000, memory: 1GiB"


def many(entry: str, count: int) -> str:
    return f"[{', '.join([entry] * count)}]"


FILES = {
    "too many hosts: 300,000": f"hosts: {many('{count: 100000}', 3)}",
    "too many host NICs: 2,100,000": f"hosts: [{{count: '100000', nics: {many('{}', 21)}}}]",
    "too many VMs: 1,100,000": f"{HOST}vms: {many('{count: 100000.0}', 11)}",
    "too many volumes: 2,100,000": f"{HOST}vms: [{{{GROUP}, volumes: {many('{size: 1GiB}', 21)}}}]",
    "too many VM NICs: 2,100,000": f"{HOST}vms: [{{{GROUP}, nics: {many('{}', 21)}}}]",
    "too many clients: 1,100,000": f"{HOST}vms: [{{{GROUP}}}]\nclients: {many('{vms: all}', 11)}",
    "too many VM pairs: 1,100,000": (
        f"{HOST}vms: [{{{GROUP}}}]\ntraffic: {many('{from: all, to: v1}', 11)}"
    ),
    "hosts: too many entries: 200,001": "hosts:  # all\n\n"
    + "- name: h\n  nics:\n  - {}\n" * 200_001,
    "vms: too many entries: 1,000,001": f"{HOST}vms:\r\n"
    + "  - {}\r\n" * 1_000_001
    + "clients:\n  - {}",
    "line 3: the aliases expand": f"a: &a {{}}\nb: &b {many('*a', 2000)}\nc: {many('*b', 2000)}",
    "line 2: the aliases expand to more": f"a: &a {'x' * 200_000}\nb: {many('*a', 2000)}",
    "line 1: a 5,000-digit number": f"seed: {'9' * 5000}",
    "a 5,003-digit number": f"clients: [{{volume: '{'9' * 5003}'}}]",
    "a 5,002-digit number": f"seed: 0x{'f' * 5000}",
    "a 5,001-digit number": f"seed: 1{':1' * 2500}",
}


@pytest.mark.parametrize("said", FILES)
def test_a_file_past_a_limit_is_refused(said: str, tmp_path: Path) -> None:
    file = tmp_path / "large.yaml"
    file.write_text(FILES[said])
    with pytest.raises(DatacenterFileError, match=said):
        load(str(file))


def test_aliases_within_the_limit_are_read() -> None:
    tree, _ = document.parse(f"a: &a {many('1', 999)}\nb: {many('*a', 2000)}", "file")
    assert len(tree["b"]) == 2000
