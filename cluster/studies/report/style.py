"""Style that the pages of studies add to that of all reports."""

from __future__ import annotations

from importlib.resources import files


def style() -> str:
    return files(__package__).joinpath("study.css").read_text(encoding="utf-8")
