"""The VRM restores what hosts have lost, and the audit names differences and silent parties."""

from __future__ import annotations

from dataclasses import replace

import pytest

from cluster import Datacenter
from cluster.roles.vrm.volumes.audit_clients import AuditHosts
from cluster.roles.vrm.volumes.corrections import VolumeCorrections
from fusion.settings.disk_loads import VolumeQos
from fusion.settings.fault_tolerance import PairSettings
from tests.simulated.bugs.replacing import replaced
from tests.simulated.storage.test_volume_limits import SECOND, corrections, served, two_volumes
from tests.support.worlds.simulations import settle, simulate, violations, world_of

LIMITED = two_volumes(qos=VolumeQos(read_iops=500.0))


def lose_limits(dc: Datacenter) -> str:
    """Let the host of db forget its limits; return its name."""
    host = dc.vms["db"].host
    dc.fault("lost_limits", host)
    dc.run(0.01)
    return host


@pytest.mark.parametrize("meanwhile", ["nothing", "packed", "vrm down"])
def test_lost_limits_are_restored_once(meanwhile: str) -> None:
    with simulate(replace(LIMITED, hosts_per_actor=3 if meanwhile == "packed" else 1)) as dc:
        host = lose_limits(dc)
        (found,) = dc.volumes.audit().differences
        assert (found.party, found.vm, found.volume) == (host, "db", SECOND)
        assert (found.aspect, found.stored, found.found) == ("limits", "500 reads/s", "none")
        if meanwhile == "vrm down":
            with dc.fault("vrm_crash"):
                dc.run(5.0)
            settle(dc)
        dc.run(4.0)
        assert corrections(dc) == [
            f"VM db (i-00000001): restored the limits of volume {SECOND} on {host} to 500 "
            "reads/s; the host had none"
        ]
        assert served(dc, SECOND) == 1000.0
        assert not dc.volumes.audit().differences and len(corrections(dc)) == 1


def test_a_late_correction_does_not_undo_a_change() -> None:
    def late(restore):
        async def delayed(hosts, host, vm, listed):
            stored = replace(vm)
            await hosts.core.clock.sleep(3.0)
            outcomes.append(await restore(hosts, host, stored, listed))
            return outcomes[-1]

        return delayed

    outcomes: list[bool] = []
    with replaced(AuditHosts, "restore", late), simulate(LIMITED) as dc:
        lose_limits(dc)
        dc.run(3.5)
        dc.volumes[SECOND].limit()
        assert served(dc, SECOND) == 1600.0
        assert outcomes == [False] and corrections(dc) == []


def test_hosts_that_agree_are_never_asked() -> None:
    asked: list[object] = []

    def noting(copies):
        return lambda hosts, host: (asked.append(host), copies(hosts, host))[1]

    with replaced(AuditHosts, "copies", noting), simulate(LIMITED) as dc:
        dc.volumes[SECOND].limit(write_iops=100)
        dc.run(20.0)
    assert asked == []


def test_the_audit_names_silent_parties_and_leaves_out_changes() -> None:
    with simulate(LIMITED) as dc:
        host = dc.vms["db"].host
        dc.fault("array_crash", "san-2")
        dc.hosts[host].crash()
        dc.volumes[SECOND].limit(read_iops=20, wait=False)
        audit = dc.volumes.audit()
        assert sorted(each.party for each in audit.silent) == [host, "san-2"]
        assert (list(audit.changing), list(audit.differences)) == (["db"], [])
        assert (audit.volumes, audit.hosts, audit.arrays) == (1, 2, 1)


def test_the_audit_finds_what_an_array_has_otherwise() -> None:
    with simulate(LIMITED) as dc:
        volume = world_of(dc).arrays["san-2"]._controller.volumes.find(1, 1)
        volume.disk = replace(volume.disk, size_bytes=2 * volume.disk.size_bytes)
        (found,) = dc.volumes.audit().differences
        assert (found.party, found.aspect, found.found) == ("san-2", "size", "2 GiB")


@pytest.mark.planted
def test_the_invariant_detects_a_vrm_that_ignores_digests() -> None:
    ignoring = replaced(VolumeCorrections, "note_report", lambda _: lambda *_: None)
    with ignoring, simulate(LIMITED, checked=False) as dc:
        lose_limits(dc)
        assert {each.invariant for each in violations(dc, settled=True)} == {
            "volumes stay within their limits"
        }


def test_the_limits_of_a_protected_vm_are_restored() -> None:
    db, other = LIMITED.vms
    protected = replace(db, spec=replace(db.spec, fault_tolerance=PairSettings()))
    with simulate(replace(LIMITED, vms=(protected, other))) as dc:
        dc.wait_until(lambda: dc.ft_pairs[0].state == "protected")
        lose_limits(dc)
        assert served(dc, SECOND) == 1000.0 and len(corrections(dc)) == 1
