"""``study --must-fit``: an answer as an exit code."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.commands.cli_output import Fusion

LOCAL = {"local": [{"name": "ssd", "hosts": "h*", "capacity": "1TiB"}]}
BUSY = {"mhz": 2000, "workload": {"kind": "constant", "percent": 100}}


def estate(file: Path, vms: int, vm: dict[str, Any] | None = None, **keys: Any) -> str:
    """Write three hosts, each of which holds two VMs."""
    hosts = [{"name": "h{}", "count": 3, "cores": 8, "mhz": 2000, "memory": "64GiB"}]
    group = {"name": "v{}", "count": vms, "vcpus": 1, "mhz": 500, "memory": "22GiB", **(vm or {})}
    file.write_text(json.dumps({"hosts": hosts, "vms": [group] if vms else [], **keys}))
    return str(file)


@pytest.mark.parametrize(
    ("vms", "keys", "reason"),
    [
        (4, {}, ""),
        (5, {}, "cannot run"),
        (7, {}, "even without a failure"),
        (3, {"vm": BUSY | {"vcpus": 2}}, ""),
        (3, {"vm": BUSY | {"vcpus": 5}}, "run short of CPU"),
        (6, {"platform": "vsphere"}, ""),  # 80 % of their memory is in use
        (7, {"platform": "vsphere"}, "over capacity"),
        (6, {"clusters": [{"name": "c", "memory_overcommit": {"ratio": 1.5}}]}, ""),
        (
            1,
            {"storage": LOCAL, "vm": {"volumes": [{"size": "1GiB", "datastore": "ssd"}]}},
            "cannot run",
        ),
    ],
)
def test_losses_fail_only_with_the_option(fusion: Fusion, tmp_path, vms, keys, reason) -> None:
    command = "study", estate(tmp_path / "dc.yaml", vms, **keys), "--lose", "host:any", "--json"
    plain, gate = fusion(*command), fusion(*command, "--must-fit")
    assert (plain.code, gate.code) == (0, 1 if reason else 0), plain.err
    document = gate.document
    assert reason in " ".join(document.pop("must_fit")["reasons"])
    assert document == plain.document


@pytest.mark.parametrize(("vms", "tolerated", "code"), [(6, 0, 0), (7, 0, 1), (4, 1, 0), (5, 1, 1)])
def test_a_move_must_fit(fusion: Fusion, tmp_path, vms, tolerated, code) -> None:
    old, new = estate(tmp_path / "old.yaml", vms), estate(tmp_path / "new.yaml", 0)
    done = fusion("study", old, "--into", new, f"--tolerated-hosts={tolerated}", "--must-fit")
    assert done.code == code
    assert done.out.splitlines()[-1].startswith("fail: " if code else "pass: ")


@pytest.mark.parametrize("options", [[], ["--question", "headroom"]])
def test_it_is_refused_where_it_has_no_effect(fusion: Fusion, options: list[str]) -> None:
    assert fusion("study", "demo", "--must-fit", *options).code == 2


def test_the_default_policy_is_explained(fusion: Fusion, tmp_path: Path) -> None:
    file = estate(tmp_path / "dc.yaml", 2)
    done = fusion("study", file, "--policy=vrm", "--policy=static", f"--report={tmp_path}")
    for text in (done.out, (tmp_path / "report.html").read_text()):
        assert "The vrm policy places" in text
