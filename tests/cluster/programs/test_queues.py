"""Commands for the queues at links, as the kernel takes them."""

from __future__ import annotations

import re
import subprocess
import sys

import pytest

from cluster.programs.network.features import has_netem
from cluster.programs.network.queues import queue_commands
from cluster.programs.permission import check_machine
from cluster.programs.tool_paths import find_tool
from fusion.errors import Refused
from fusion.networks.shaping.settings import LEAST, MOST, NO_LIMIT, RateLimit


def test_the_kernel_takes_the_bounds_of_limits_with_and_without_delays() -> None:
    try:
        check_machine()
    except Refused as why:
        pytest.skip(str(why))
    limits = [NO_LIMIT, RateLimit(LEAST), RateLimit(MOST), RateLimit(LEAST, 2 * LEAST, LEAST)]
    limits += [RateLimit(LEAST, MOST, burst) for burst in (LEAST, MOST)]
    delays = [(0.001 * number, 0.0) for number in range(1, 12)]
    text = "".join(queue_commands("lo", limit, each) for limit in limits for each in ((), delays))
    if not has_netem():  # all classes above it are tried
        text = re.sub("netem .*", "pfifo", text)
    command = [sys.executable, "-m", "cluster.programs.trial", str(find_tool("tc")), "-batch", "-"]
    trial = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    assert (trial.returncode, trial.stderr) == (0, "")
