"""Reports have the colours and the font of the console."""

from __future__ import annotations

import re
from importlib.resources import files

from cluster.tools.console.app import PAGE

SHARED = ("paper", "card", "raised", "rule", "ink", "quiet", "accent", "lost", "sans")


def test_both_themes_have_the_values_of_the_console():
    report = files("cluster.files.reports").joinpath("page.css").read_text(encoding="utf-8")
    console = (PAGE / "page.css").read_text(encoding="utf-8")
    for name in SHARED:
        ours, theirs = (re.findall(f"--{name}: ([^;]+);", text) for text in (report, console))
        assert ours, name
        # Reports begin with the light theme, and the console with the dark one.
        assert ours[:2] == theirs[::-1], name
