"""A user's own file: speed has to be the same as for a packaged one."""

from __future__ import annotations

import os
from importlib import resources
from pathlib import Path

import numpy as np

from fusion.vms.guest.trace import format_trace, synthetic_traces

_TRACES = "planetlab-20110303"

#: Folder with the real traces, where there is one.
REAL_TRACES = Path(os.environ.get("FUSION_DATASETS", "/nonexistent")) / _TRACES


def own_planetlab(folder: Path) -> Path:
    """Return a copy of the PlanetLab scenario under another name, with traces beside it."""
    traces = folder / "measured"
    if REAL_TRACES.is_dir():
        traces.symlink_to(REAL_TRACES)
    else:
        traces.mkdir()
        for row, trace in enumerate(synthetic_traces(1_052, 288, np.random.default_rng(1))):
            (traces / f"{row:04d}").write_text(format_trace(trace))
    text = (resources.files("cluster.files.scenarios") / "planetlab.yaml").read_text(
        encoding="utf-8"
    )
    file = folder / "mine.yaml"
    file.write_text(text.replace(_TRACES, traces.name), encoding="utf-8")
    return file


def own_estate(folder: Path, hosts: int = 200, vms: int = 5_000) -> Path:
    """Return a file as ``fusion import --loads`` writes it: four clusters, a line for each host and
    VM, and a day of loads with fractions for each VM.
    """
    rng = np.random.default_rng(1)
    (folder / "loads").mkdir()
    lines = ["datacenter: mine", "clusters: [{name: c0}, {name: c1}, {name: c2}, {name: c3}]"]
    lines.append("hosts:")
    lines += [
        f"  - {{name: esx-{host}, cluster: c{host % 4}, sockets: 2, cores: 16, mhz: 2400, "
        f"memory: 512GiB, dom0: none, power: {list(range(120, 361, 24))}}}"
        for host in range(hosts)
    ]
    lines.append("vms:")
    for vm, trace in enumerate(synthetic_traces(vms, 288, rng)):
        percents = np.minimum(np.frombuffer(trace, np.uint8) + rng.random(len(trace)), 100.0)
        (folder / f"loads/{vm}.txt").write_text("".join(f"{each:.2f}\n" for each in percents))
        host, vcpus = vm % hosts, rng.choice([1, 2, 2, 4, 4, 8])
        lines.append(
            f"  - {{name: vm-{vm}, cluster: c{host % 4}, initial_host: esx-{host}, vcpus: {vcpus}, "
            f"mhz: 2400, memory: {vcpus * rng.integers(1, 5)}GiB, "
            f"workload: {{kind: trace, file: loads/{vm}.txt, interval: 300s}}}}"
        )
    file = folder / "mine.yaml"
    file.write_text("\n".join(lines), encoding="utf-8")
    return file
