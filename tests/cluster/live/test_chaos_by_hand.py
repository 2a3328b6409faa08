"""Manual faults: invalid ones are refused, with a reason, before any effect."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.cli.main import run
from cluster.cli.terminal.exits import ExitCode


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        (
            "earthquake cna-01",
            "FAULT: 'earthquake' is not a fault kind; use one of host_crash",
        ),
        ("slow_link cna-01", "slow_link has no effect; for example, use --latency 200ms"),
        ("slow-link cna-01 --latency soon", "--latency: 'soon' is not a"),
        ("host_crash cna-01 --loss 0.5", "host_crash doesn't accept --loss; remove it"),
        (
            "partition cna-01 --plane astral",
            "--plane: 'astral' is not a plane; use one of management",
        ),
        ("load_burst web-01", "load_burst needs --percent; for example, --percent 50"),
        ("slow_host cna-01", "slow_host needs --percent; for example, --percent 50"),
        ("slow_host cna-01 --percent 120", "Invalid value for '--percent': 120 is over 100 %"),
        ("clock_offset cna-01", "clock_offset needs --offset; for example, --offset 30s"),
        ("clock_offset cna-01 --offset soon", "--offset: 'soon' is not a duration"),
        ("host_hang cna-01 --offset 5s", "host_hang doesn't accept --offset; remove it"),
        ("host_hang cna-01 --percent 5", "host_hang doesn't accept --percent; remove it"),
        (
            "load_burst web-01 --rate 1MB/s --percent 5",
            "load_burst doesn't accept --rate; it accepts --percent",
        ),
        ("host_crash cna-01 --peer vrm", "host_crash doesn't accept --peer; remove it"),
        ("bandwidth cna-01", "bandwidth needs --bandwidth; for example, --bandwidth 10Mbit/s"),
        ("bandwidth cna-01 --bandwidth lots", "--bandwidth: 'lots' is not a link rate"),
        ("flapping cna-01 --down 2s", "flapping needs --up; for example, --up 5s"),
        ("full_datastore ds-1 --percent 101", "Invalid value for '--percent': 101 is over 100 %"),
        ("lossy_link cna-01 --loss lots", "--loss: 'lots' is not a valid fraction; use 0% to 100%"),
        (
            "load_burst web-01 --percent 0",
            "--percent: load_burst doesn't add any load; for example, use",
        ),
        (
            "bandwidth cna-01 --bandwidth 1Mbit/s --plane migration",
            "--plane: bandwidth doesn't slow down migrations, because their page transfer",
        ),
        (
            "flapping cna-01 --down 2s --up 0s",
            "flapping needs both a down time and an up time; for example, use --down 2s",
        ),
        ("guest_memory_hog web-01", "guest_memory_hog needs --rate; for example, --rate 500MiB/s"),
        ("host_crash cna-01 --for ages", "--for: 'ages' is not a"),
    ],
)
def test_bad_input_is_refused_in_one_sentence(
    words: str, sentence: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["chaos", "inject", *words.split()]) == ExitCode.BAD_INPUT
    said = capsys.readouterr()
    assert f"error: {sentence}" in said.err
    assert said.out == ""


@pytest.mark.parametrize("words", ["inject host_crash cna-01", "heal", "status"])
def test_without_a_datacenter_the_way_out_is_told(
    words: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    assert run(["chaos", *words.split()]) != ExitCode.DONE
    assert "no datacenter is running; launch one with 'fusion up'" in capsys.readouterr().err
