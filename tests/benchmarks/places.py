"""Folders that benchmarks use."""

from pathlib import Path

ROOT = Path(__file__).parents[2]
ESTATES = Path(__file__).with_name("estates")
