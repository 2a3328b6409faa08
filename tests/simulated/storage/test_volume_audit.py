"""The VRM restores what hosts have lost, and the audit names differences and silent parties."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster.roles.vrm.volumes.audit_clients import AuditHosts
from cluster.roles.vrm.volumes.corrections import VolumeCorrections
from cluster.rpc.v1 import common_pb2
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.simulated.chaos import FaultRunner
from fusion.availability.fault_tolerance.settings import PairSettings
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.storage.load_spec import VolumeQos
from tests.simulated.bugs.replacing import replaced
from tests.simulated.storage.test_volume_limits import SECOND, two_volumes
from tests.support.limited_volumes import Operator
from tests.support.site import Site, site

LIMITED = two_volumes(qos=VolumeQos(read_iops=500.0))


def lose_limits(there: Site) -> str:
    """Let the host of db forget its limits; return its name."""
    host, world = there.vms()["db"].host, there.world
    fault = Fault(FaultKind.LOST_LIMITS, world.loop.now_s, 0.0, (host,))
    world.run(FaultRunner(world, [fault]).run())
    there.wait(0.01)
    return host


@pytest.mark.parametrize("meanwhile", ["nothing", "packed", "vrm down"])
def test_lost_limits_are_restored_once(meanwhile: str) -> None:
    with site(replace(LIMITED, hosts_per_actor=3 if meanwhile == "packed" else 1)) as there:
        operator = Operator(there)
        host = lose_limits(there)
        (found,) = operator.audit().differences
        assert (found.party, found.vm, found.volume) == (host, "db", SECOND)
        assert (found.aspect, found.stored, found.found) == ("limits", "500 reads/s", "none")
        if meanwhile == "vrm down":
            there.world.kill_vrm()
            there.wait(5.0)
            there.world.run(there.world.start_vrm())
            there.settle()
        there.wait(4.0)
        assert operator.corrections() == [
            f"limits of volume {SECOND} of VM db (i-00000001) restored on {host}: 500 reads/s, "
            "where the host had none"
        ]
        assert operator.served(SECOND) == 1000.0
        assert not operator.audit().differences and len(operator.corrections()) == 1


def test_a_late_correction_does_not_undo_a_change() -> None:
    def late(restore):
        async def delayed(hosts, host, vm, listed):
            stored = replace(vm)
            await hosts.core.clock.sleep(3.0)
            outcomes.append(await restore(hosts, host, stored, listed))
            return outcomes[-1]

        return delayed

    outcomes: list[bool] = []
    with replaced(AuditHosts, "restore", late), site(LIMITED) as there:
        operator = Operator(there)
        lose_limits(there)
        there.wait(3.5)
        operator.limit(SECOND)
        assert operator.served(SECOND) == 1600.0
        assert outcomes == [False] and operator.corrections() == []


def test_hosts_that_agree_are_never_asked() -> None:
    asked: list[object] = []

    def noting(copies):
        return lambda hosts, host: (asked.append(host), copies(hosts, host))[1]

    with replaced(AuditHosts, "copies", noting), site(LIMITED) as there:
        Operator(there).limit(SECOND, write_iops=100)
        there.wait(20.0)
    assert asked == []


def test_the_audit_names_silent_parties_and_leaves_out_changes() -> None:
    with site(LIMITED) as there:
        operator, host = Operator(there), there.vms()["db"].host
        there.world.kill_array("san-2")
        there.world.kill_host(host)
        order = pb.LimitVolumeOrder(volume=SECOND, qos=common_pb2.VolumeQos(read_iops=20))
        operator.begin(operator.volumes.LimitVolume, order)
        audit = operator.audit()
        assert sorted(each.party for each in audit.silent) == [host, "san-2"]
        assert (list(audit.changing), list(audit.differences)) == (["db"], [])
        assert (audit.volumes, audit.hosts, audit.arrays) == (1, 2, 1)


def test_the_audit_finds_what_an_array_has_otherwise() -> None:
    with site(LIMITED) as there:
        volume = there.world.arrays["san-2"]._controller.volumes.find(1, 1)
        volume.disk = replace(volume.disk, size_bytes=2 * volume.disk.size_bytes)
        (found,) = Operator(there).audit().differences
        assert (found.party, found.aspect, found.found) == ("san-2", "size", "2 GiB")


@pytest.mark.planted
def test_the_invariant_detects_a_vrm_that_ignores_digests() -> None:
    ignoring = replaced(VolumeCorrections, "note_report", lambda _: lambda *_: None)
    with ignoring, site(LIMITED) as there:
        lose_limits(there)
        assert {each.invariant for each in there.finish(settled=True)} == {"6 (limits of volumes)"}


def test_the_limits_of_a_protected_vm_are_restored() -> None:
    db, other = LIMITED.vms
    protected = replace(db, spec=replace(db.spec, fault_tolerance=PairSettings()))
    with site(replace(LIMITED, vms=(protected, other))) as there:
        facts, operator = there.world.vrm_facts, Operator(there)
        assert facts is not None
        there.until(lambda: any(pair.vm.protected for pair in facts.pairs()), "the standby")
        lose_limits(there)
        assert operator.served(SECOND) == 1000.0 and len(operator.corrections()) == 1
