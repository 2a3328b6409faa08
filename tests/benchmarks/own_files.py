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
