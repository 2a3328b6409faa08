"""Take the README's picture of a report: the verdict and the timeline of an experiment.

    PYTHONPATH=. python scripts/report_picture.py [FILE]

Run it after changes of the report. It needs Debian's package ``chromium``.
"""

from __future__ import annotations

import sys
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster.cli.main import run
from tests.support import browser

EXPERIMENT = Path(__file__).parents[1] / "examples" / "shop" / "database-host-dies.yaml"
WIDTH, HEIGHT = 1100, 858

#: Hides the parts between the verdict and the timeline, so that the picture has both.
SHORTEN = """document.querySelectorAll('main > :not(header, :has(.timeline))')
    .forEach((part) => { part.style.display = 'none' })"""


def main(file: Path) -> None:
    with TemporaryDirectory() as temporary:
        folder = Path(temporary)
        with chdir(EXPERIMENT.parent):  # the report shows the path as it was given
            run(["chaos", "run", EXPERIMENT.name, "--report", str(folder / "report")])
        with browser.begun(folder / "browser") as page:
            page.open(folder / "report" / "report.html", width=WIDTH, dark=True)
            page.answer(SHORTEN)
            file.write_bytes(page.picture(WIDTH, HEIGHT))


if __name__ == "__main__":
    main(Path(sys.argv[1] if len(sys.argv) > 1 else "docs/pictures/report.png"))
