"""The page of a running datacenter as one file, as reports of live experiments have it."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from cluster.api.errors import Unreachable
from cluster.api.worlds.console_page import saved_page
from cluster.cli.chaos.run_page import run_page
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.tools.console.app import build
from cluster.tools.console.single_file import saved
from fusion.errors import Refused
from tests.browser.datacenters import halle
from tests.browser.server import Server
from tests.browser.simulated import launched


def test_the_console_gives_all_that_it_knows(tmp_path: Path) -> None:
    with launched(halle(tmp_path), for_s=5) as live:
        handlers = {"/run.html": saved(live.picture)}
        server = Server(lambda access: build(live.picture, access, handlers))
        run = RunState(
            "halle", str(tmp_path), RecordedProcess(1, "", ""), "up", console_url=server.url
        )
        try:
            text = saved_page(run).decode()
            assert '<html lang="en" data-source="file">' in text
            assert "halle" in text
            with run_page(tmp_path) as page:
                page.ask_console(run)
                assert "<title>halle" in page.text
        finally:
            server.close()
        with pytest.raises(Unreachable, match="is not responding"):
            saved_page(run)
        with run_page(tmp_path) as page:
            page.ask_console(run)  # the report is complete without it
            assert page.text == ""
        with pytest.raises(Refused, match="log in at"):
            saved_page(replace(run, console_url="https://console.example:7480/"))
