"""Every reader of time takes it from the one clock; ruff checks the calls of the wall clock."""

import re
from pathlib import Path

import cluster

SOURCES = {
    str(file.relative_to(Path(cluster.__file__).parent)): file.read_text(encoding="utf-8")
    for folder in ("live", "tools", "cli")
    for file in (Path(cluster.__file__).parent / folder).rglob("*.py")
}


def test_each_use_of_the_wall_clock_in_the_live_world_has_a_reason():
    silent = [name for name, text in SOURCES.items() if re.search(r"noqa: TID251$", text, re.M)]
    assert silent == []


def test_nobody_computes_time_from_the_instant_of_the_launch():
    pattern = re.compile(r"LiveClock\(|[-+] (\w+\.)+launched_at|[*/] (run|state)\.speed")
    found = {name for name, text in SOURCES.items() if pattern.search(text)}
    assert {name for name in found if not name.startswith("live/timing/")} == {
        "live/site_clients.py"  # continues the time of a site on several machines
    }
