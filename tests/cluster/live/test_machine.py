"""Identity of the machine, shared by its processes, and its own addresses."""

import socket
import subprocess
import sys
from pathlib import Path

import pytest

from cluster.live.run.machine import clock_space, is_here, process_space
from cluster.system import processes


def test_processes_of_this_machine_see_the_same_identities() -> None:
    program = "from cluster.live.run.machine import *; print(clock_space()); print(process_space())"
    command = [sys.executable, "-c", program]
    answer = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert answer.splitlines() == [clock_space(), process_space()]


def test_without_proc_all_processes_are_on_one_machine(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(processes, "PROC", Path("/nowhere"))
    monkeypatch.setattr(socket, "gethostname", lambda: "laptop")
    before = clock_space(), process_space()
    monkeypatch.setattr(socket, "gethostname", lambda: "laptop.in-another-network")
    assert (clock_space(), process_space()) == before


def test_only_addresses_of_this_machine_are_here() -> None:
    assert is_here("127.0.0.1")
    assert is_here("localhost")
    assert not is_here("198.51.100.7")  # reserved for documentation
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as outward:
        try:
            outward.connect(("198.51.100.7", 1))
        except OSError:
            pytest.skip("this machine has no address but loopback's")
        assert is_here(outward.getsockname()[0])
