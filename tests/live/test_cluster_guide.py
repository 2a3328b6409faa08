"""The commands at the start of the page on Ray clusters take fresh machines to a datacenter."""

from __future__ import annotations

import re
import shutil
import textwrap
from pathlib import Path

import pytest

from tests.support.launches.machines import PYTHON, ROOT, machines
from tests.support.launches.spread import assert_nothing_remains
from tests.support.ray_heads import BOOTSTRAP_FILE

pytestmark = [pytest.mark.live, pytest.mark.timeout(900), pytest.mark.real_defaults]


def blocks() -> list[str]:
    """Return the commands before the first heading, with the addresses of the test's machines."""
    page = (ROOT / "docs/guides/ray-clusters.md").read_text(encoding="utf-8").partition("\n## ")[0]
    found = re.findall(r"\n\n((?:    .*\n)+)", page)
    return [textwrap.dedent(each).replace("10.0.0.", "10.78.0.") for each in found]


def test_three_fresh_machines_get_a_running_datacenter(tmp_path):
    keys, exports, head, worker, launch = blocks()
    with machines(tmp_path) as three:
        for machine in three:
            given = ("RAY_", "FUSION_TLS_")
            fresh = {key: it for key, it in machine.variables.items() if not key.startswith(given)}
            machine.variables = fresh | {"PATH": f"{Path(PYTHON).parent}:{fresh['PATH']}"}

        def run(machine, *commands):
            assert (machine.folder / "home" / BOOTSTRAP_FILE).exists()
            # Ray gives up on nodes of a busy machine after 30 s.
            for _ in range(3 if "ray start" in commands[-1] else 1):
                ran = machine.run("bash", "-ec", "\n".join(commands), within_s=600)
                if ran.returncode == 0:
                    return ran.stdout
            raise AssertionError(ran.stdout + ran.stderr)

        # The machines have no SSH server.
        copies = run(three[0], 'scp() { echo "$@"; }', keys).splitlines()
        for machine, copy in zip(three[1:], copies, strict=True):
            assert copy.endswith(f"/fusion-keys {machine.address}:")
            shutil.copytree(
                three[0].folder / "home/fusion-keys", machine.folder / "home/fusion-keys"
            )
        run(three[0], exports, head)
        for machine in three[1:]:
            run(machine, exports, worker)
        assert "cna-07 is hung" in run(three[1], exports, launch)
        assert all(list(each.folder.glob("fusion/demo/run-*/logs/cna-*.jsonl")) for each in three)
        assert_nothing_remains(three)
