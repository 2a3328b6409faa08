"""The values that the console's own scripts find in a recorded run, under Node.js."""

from __future__ import annotations

import json
import shutil
import subprocess
import zlib
from collections.abc import Sequence
from pathlib import Path

import pytest

from cluster.tools import console
from cluster.tools.console.catalog import read

needs_node = pytest.mark.skipif(not shutil.which("node"), reason="Node.js is not installed")

_SCRIPT = """
import { readFileSync } from "node:fs";
const { page, document, chunks, times } = JSON.parse(readFileSync(0, "utf8"));
const { affectedVms, indexAt, Run, STATES, working } = await import(`${page}/run.js`);
const { figures } = await import(`${page}/comparison.js`);
const { downAt } = await import(`${page}/accounts.js`);
const run = new Run(document, { chunk: async (number) => Uint8Array.fromHex(chunks[number]) });
const found = [];
for (const time of times) {
  await run.reach(time);
  const { count, vmHost, vmState } = run.frames[indexAt(run, time)], { vms, hosts } = run.about;
  const shown = [...vmState].map((state, vm) => [vms[vm], [STATES[state], hosts[vmHost[vm]]]]);
  found.push({ ...figures(run, time), running: working(count), affected: affectedVms(count),
    down: downAt(run, time).flat().map(({ name }) => name), vms: Object.fromEntries(shown) });
}
console.log(JSON.stringify(found));
"""


def page_values(folder: Path, times_s: Sequence[float]) -> list[dict]:
    """Return, for each instant, the Runs view's values, the header's counts, and all VM states."""
    run = read(folder)
    numbers = [int(number) for number, *_ in run.document["chunks"]]
    given = {
        "page": (Path(console.__file__).parent / "page").as_uri(),
        "document": run.document,
        "chunks": {number: zlib.decompress(run.chunk(number), -15).hex() for number in numbers},
        "times": list(times_s),
    }
    command = ["node", "--input-type=module", "--eval", _SCRIPT]
    done = subprocess.run(
        command, input=json.dumps(given), capture_output=True, encoding="utf-8", check=False
    )
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)
