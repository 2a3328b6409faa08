"""Build the manual as a site in build/site. Broken links and anchors end it with an error."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from cluster.cli.manual import pages, search

HERE = Path(__file__).parent
ROOT = HERE.parents[1]
SITE = ROOT / "build" / "site"


def navigation() -> list[Any]:
    """Return the parts, groups and pages of docs/index.md in the form of mkdocs.yml."""
    parts: dict[str, dict[str, list[Any]]] = {}
    for entry in pages.index():
        below = sorted((ROOT / "docs").glob(f"reference/cli/{entry.page}-*.md"))
        paths = [entry.path, *(str(file.relative_to(ROOT / "docs")) for file in below)]
        group = parts.setdefault(entry.part, {}).setdefault(entry.group, [])
        group.append({entry.title: paths if below else entry.path})
    return [
        {"Home": "index.md"},
        *(
            {part: [*groups.pop("", []), *({name: each} for name, each in groups.items())]}
            for part, groups in parts.items()
        ),
    ]


def write_assets(folder: Path) -> None:
    """Write the styles, the scripts and the index of the search."""
    shutil.copytree(HERE / "assets", folder)
    index = search.Index().exported()
    files = pages.pages()
    index["paths"] = {
        name: str(files[name].relative_to(ROOT / "docs").with_suffix(".html"))
        for name in sorted({each["page"] for each in index["sections"]})
    }
    # A script, since browsers refuse to fetch JSON from the disk.
    text = f"window.searchIndex = {json.dumps(index, separators=(',', ':'))};\n"
    (folder / "search-index.js").write_text(text, encoding="utf-8")


def unescape_bars(page: Path) -> None:
    """Remove the backslash before a bar in code in a table, as GitHub does."""
    html = page.read_text(encoding="utf-8")
    page.write_text(
        re.sub(r"<td\b.*</td>", lambda cell: cell[0].replace("\\|", "|"), html), "utf-8"
    )


def main() -> int:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        shutil.copytree(ROOT / "docs", folder / "docs")
        write_assets(folder / "docs" / "assets")
        settings = (HERE / "mkdocs.yml").read_text(encoding="utf-8")
        (folder / "mkdocs.yml").write_text(f"{settings}nav: {json.dumps(navigation())}\n", "utf-8")
        command = (sys.executable, "-m", "zensical", "build", "--strict")
        if code := subprocess.run(command, cwd=folder, check=False).returncode:
            return code
        shutil.rmtree(SITE, ignore_errors=True)
        shutil.copytree(folder / "site", SITE)
    for page in SITE.rglob("*.html"):
        unescape_bars(page)
    print(f"Open {SITE / 'index.html'} in a browser, or serve the site on http://127.0.0.1:8000:")
    print(f"    python3 -m http.server --bind 127.0.0.1 --directory {SITE}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
