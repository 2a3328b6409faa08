"""Digests of packaged scenarios with random faults, which are to be the same on all systems.

    python -m tests.support.systems.digests > digests.json

writes those of this system. ``FUSION_TEST_DIGESTS`` names that file to the tests on another one.
"""

from __future__ import annotations

import json
import subprocess
import sys

SCENARIOS = ("seeds", "storage-seeds", "vrm-seeds", "everything", "hyperconverged")


def arguments_for(scenario):
    return ("sim", scenario, "--for", "4m", "--seed", "7", "--faults", "random")


def digest_here(scenario):
    command = [sys.executable, "-m", "cluster.cli.entry", *arguments_for(scenario), "--json"]
    summary = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
    return summary["digest"]


if __name__ == "__main__":
    print(json.dumps({scenario: digest_here(scenario) for scenario in SCENARIOS}))
