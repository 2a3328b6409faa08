"""A shared volume in a launched datacenter, from the command line."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.launches.live_launch import becomes, brought_up, datacenter_file, eventually

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]


def test_with_the_reservation_of_one_vm_the_other_gets_errors_and_runs_on(tmp_path: Path) -> None:
    clients = 'clients: [{vms: "web-{:02d}", volume: shared-1, every: 100ms}]'
    file = datacenter_file(tmp_path, "sharing", clients, hosts=2)
    with brought_up(tmp_path, file) as launched:
        told, vms = launched.told, ("web-01", "web-02")

        def acknowledged() -> list[int]:
            return [each["answered"] for each in told("client", "list")["clients"]]

        def check_writer(writer: int) -> None:
            """Check that one client gets 20 entries, and the other at most one under way."""
            before = acknowledged()
            eventually("entries", lambda: acknowledged()[writer] >= before[writer] + 20)
            assert acknowledged()[1 - writer] <= before[1 - writer] + 1

        becomes(launched.vm_states, ["running"] * 2)
        told("volume", "create", "shared-1", "100GiB", "--shared")
        for vm in vms:
            told("volume", "attach", "shared-1", vm)
            told("volume", "reservation", "shared-1", "register", vm)
        eventually("entries of both clients", lambda: min(acknowledged()))
        reserved = told("volume", "reservation", "shared-1", "reserve", "web-01")
        check_writer(0)

        launched.kill("san-1")
        check_writer(0)
        assert told("volume", "reservation", "shared-1") == reserved
        refused = launched.fusion("volume", "detach", "shared-1", "web-01")
        assert refused.returncode
        assert "holds the reservation" in refused.stdout + refused.stderr

        assert told("volume", "reservation", "shared-1", "preempt", "web-02")["holder"] == "web-02"
        check_writer(1)
        told("volume", "detach", "shared-1", "web-01")
        assert launched.vm_states() == ["running"] * 2
