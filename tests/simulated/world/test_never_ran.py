"""The outcome of a run lists VMs that never ran, with reasons."""

from __future__ import annotations

from dataclasses import replace

from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.runs.summary import document_of
from fusion.spec import GIB, Datacenter
from tests.support.worlds.small_worlds import small_datacenter


def with_memory(*gib: int) -> Datacenter:
    """Return three hosts of 16 GiB, and VMs with this memory each."""
    datacenter = small_datacenter()
    first = datacenter.vms[0]
    vms = [
        replace(first, spec=replace(first.spec, name=f"vm-{n}", memory_bytes=each * GIB))
        for n, each in enumerate(gib)
    ]
    return replace(datacenter, vms=tuple(vms))


def test_vms_without_room_are_named_with_the_reason() -> None:
    outcome = run(RunRequest(with_memory(10, 10, 10, 10, 4, 10), 20.0))
    (found,) = outcome.never_ran
    assert found.vms == ("vm-3", "vm-5")
    assert found.why.startswith("no suitable host in cluster production: 3 lack memory")
    assert document_of(outcome)["never_ran"] == [{"vms": ["vm-3", "vm-5"], "why": found.why}]


def test_a_run_that_is_too_short_says_so() -> None:
    (found,) = run(RunRequest(small_datacenter(), 1.0)).never_ran
    assert found.why == "not created before the end of the run"
    plain = small_datacenter()
    scheduled = tuple(replace(vm, created_s=1.0) for vm in plain.vms)  # so that they boot
    (found,) = run(RunRequest(replace(plain, vms=scheduled), 3.0)).never_ran
    assert found.why == "still booting at the end of the run"


def test_nothing_is_said_where_all_ran_or_are_not_to_run() -> None:
    assert run(RunRequest(small_datacenter(), 20.0)).never_ran == ()
    datacenter = small_datacenter()
    stopped = tuple(replace(planned, start=False) for planned in datacenter.vms)
    assert run(RunRequest(replace(datacenter, vms=stopped), 5.0)).never_ran == ()
