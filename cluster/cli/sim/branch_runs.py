"""Page that shows a run and its branches second by second, beside their report."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from cluster.files.output_files import write_text
from cluster.telemetry.state_history.history_file import FRAMES, TABLES
from cluster.tools.console.catalog import Recording, RunCatalog, is_run
from cluster.tools.console.single_file import page_of
from fusion.errors import InvalidInput

#: Name of the page in the folder of the report.
NAME = "run.html"

#: Largest total size of history files that one page can show without delay.
MOST_BYTES = 50_000_000


def write_runs(run: Path, branches: Sequence[Path], at_s: float, folder: Path) -> str:
    """Write the page with ``run`` and its ``branches``, which begin at ``at_s``, to ``folder``.

    Return its address there; empty if there are no pictures, or too many for one page.
    """
    folders = [each for each in (run, *branches) if is_run(each)]
    sizes = [_size(each / name) for each in folders for name in (FRAMES, TABLES)]
    if len(folders) < 2 or sum(sizes) > MOST_BYTES:
        return ""
    catalog = RunCatalog(folders)
    found: dict[str, Recording] = {}
    for each in catalog.list()[: len(folders)]:
        with suppress(InvalidInput):  # its branch ended early
            found[each["key"]] = catalog.run(each["key"])
    write_text(folder / NAME, page_of(found))
    return f"{NAME}#runs?at={at_s:g}"


def _size(file: Path) -> int:
    return file.stat().st_size if file.exists() else 0
