"""Reports of real outages, replayed as the page "Measurements" shows them.

Each test asserts the outcome of its run, also where the real outcome was another one. It then
compares the figures of that run with the column "here". The page has the sources, and says which
inputs are fitted or guessed.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from cluster import Datacenter, Unreachable
from fusion.chaos.experiment.evidence import Run
from fusion.health.accounts.causes import WaitCause
from fusion.settings.platforms import DEFAULT_PLATFORM
from tests.support.availability.cold_starts import (
    CUT,
    H1_DIES,
    HOSTS,
    ONBOOT,
    account_of,
    causes_in,
    estate,
    simulate,
    vm,
)

pytestmark = pytest.mark.real_defaults

PAGE = Path(__file__).parents[3] / "docs" / "internals" / "measurements.md"

MINUTE_S = 60
#: The instant of every fault.
FAULT_S = 10
LOCAL_DISKS = {"local": [{"name": "disks", "hosts": "h*", "capacity": "1TiB"}]}


def here(situation: str) -> str:
    """Return the cell "here" of a situation in the section "Real outages"."""
    section = PAGE.read_text("utf-8").partition("\n## Real outages\n")[2].partition("\n#")[0]
    rows = [line[2:-2].split(" | ") for line in section.splitlines() if line.startswith("| ")]
    (cells,) = (cells for cells in rows if cells[0] == situation)
    return cells[2]


def minutes(seconds: float) -> str:
    return f"{seconds / MINUTE_S:.0f} min"


def hosts(count: int, **keys: Any) -> list[dict[str, Any]]:
    return [HOSTS | {"count": count} | keys]


def replay(
    folder: Path, datacenter: dict[str, Any], fault: dict[str, Any], duration_s: int, **keys: Any
) -> Run:
    """Return the run of an experiment that broke no invariant, and whose orders all succeeded."""
    run: Run = simulate(folder, datacenter, [fault], duration_s, **keys).run
    assert not run.violations
    assert not [order.problem for order in run.orders if order.problem]
    return run


def esxi_with_slow_san(**cluster: str) -> dict[str, Any]:
    datacenter: dict[str, Any] = estate(
        "vsphere", vm("app"), hosts=hosts(2, boot="3m"), array_boot="10m", cluster=cluster
    )
    return datacenter


def test_esxi_finds_a_late_san_by_itself(tmp_path: Path) -> None:
    run = replay(tmp_path, esxi_with_slow_san(), CUT, 13 * MINUTE_S)

    account = account_of(run)
    assert not account.is_open
    assert causes_in(account) == "site-down array-boot fencing guest-boot"
    assert (
        here("ESXi is up before its SAN") == f"back automatically after {minutes(account.lost_s)}"
    )


def test_esxi_with_a_restart_timeout_needs_an_operator(tmp_path: Path) -> None:
    datacenter = esxi_with_slow_san(restart_timeout="5m")
    start = {"at": 15 * MINUTE_S, "do": "vm start app"}
    run = replay(tmp_path, datacenter, CUT, 16 * MINUTE_S, orders=[start])

    account = account_of(run)
    assert not account.is_open
    assert causes_in(account) == "site-down array-boot start-timeout guest-boot"
    (given_up,) = (phase for phase in account.phases if phase.cause is WaitCause.START_TIMEOUT)
    assert given_up.to_s == pytest.approx(start["at"], abs=2)
    assert here("the same, with `restart_timeout`") == (
        f"HA gives up after {minutes(given_up.from_s - FAULT_S)}; off until it is started"
    )


def test_nextcloud_gives_up_before_its_nas_has_booted(tmp_path: Path) -> None:
    datacenter = estate(
        "proxmox",
        vm("nas", boot=90, **ONBOOT),
        vm("nextcloud", boot_needs="nas", boot_needs_timeout="30s", **ONBOOT),
        vm("jellyfin", boot_needs="nas", **ONBOOT),
        hosts=hosts(1),
        storage=LOCAL_DISKS,
        asked=["nextcloud", "jellyfin"],
    )
    host_reboots = {"kind": "reboot", "at": FAULT_S, "targets": "h1"}
    reboot = {"at": 5 * MINUTE_S, "do": "vm reboot nextcloud"}
    run = replay(tmp_path, datacenter, host_reboots, 6 * MINUTE_S, orders=[reboot])

    nextcloud = account_of(run, "nextcloud")
    assert not nextcloud.is_open
    assert causes_in(nextcloud) == "host-boot start-turn guest-boot boot-needs missed-needs"
    (given_up,) = (phase for phase in nextcloud.phases if phase.cause is WaitCause.MISSED_NEEDS)
    assert given_up.to_s == pytest.approx(reboot["at"], abs=2)
    jellyfin = account_of(run, "jellyfin")
    assert not jellyfin.is_open
    assert causes_in(jellyfin) == "host-boot start-turn guest-boot boot-needs"
    assert here("a Proxmox node reboots with Nextcloud and its NAS VM") == (
        f"Nextcloud needs a reboot; another guest is back after {jellyfin.lost_s:.0f} s"
    )


def test_vcenter_manages_nothing_until_a_dns_server_is_started() -> None:
    datacenter = estate(
        "vsphere",
        vm("vcenter", boot_needs="dns"),
        vm("dns", host="h2"),
        vm("app", host="h2"),
        hosts=hosts(2),
        vrm={"vms": ["vcenter"]},
    )
    with Datacenter.simulate(datacenter, seed=1) as dc:
        dc.vms["app"].stop()
        dc.vms["dns"].stop()
        dc.vms["vcenter"].reboot(wait=False)
        dc.run("10m", skip_quiet=True)
        with pytest.raises(Unreachable, match="boot_needs"):
            dc.vms["app"].start()

        dc.vms["dns"].start()
        dc.run("5s")
        dc.vms["app"].start()
        assert dc.vms["app"].state == "running"
    assert here("vCenter is needed while the DNS VMs are off") == (
        "management is down until DNS is started"
    )


def test_vms_of_three_hosts_without_network_continue_afterwards(tmp_path: Path) -> None:
    cut_off = ["h1", "h2", "h3"]
    vms = [vm(f"app-{host}", host=host, ha=False) for host in cut_off]
    datacenter = estate("none", *vms, hosts=hosts(4), storage=LOCAL_DISKS, asked="app-*")
    cut = {"kind": "partition", "at": FAULT_S, "lasts": "40m", "targets": cut_off, "peers": "*"}
    run = replay(tmp_path, datacenter, cut, 42 * MINUTE_S)

    assert not run.recoveries
    for each in vms:
        account = account_of(run, each["name"])
        assert not account.is_open
        assert causes_in(account) == "no-network"
    assert here("three Ganeti hosts lose their network") == (
        f"down for {minutes(account_of(run).lost_s)}; all continue"
    )


def test_vms_on_local_disks_stay_off_after_the_return_of_their_host(tmp_path: Path) -> None:
    datacenter = estate("none", vm("app", ha=False), hosts=hosts(2), storage=LOCAL_DISKS)
    # With its boot of one minute, the host is back after an hour.
    host_is_away = H1_DIES | {"lasts": "59m"}
    start = {"at": FAULT_S + 98 * MINUTE_S, "do": "vm start app"}
    run = replay(tmp_path, datacenter, host_is_away, 100 * MINUTE_S, orders=[start])

    account = account_of(run)
    assert not account.is_open
    assert causes_in(account) == "host-down host-boot ha-off guest-boot"
    assert account.phases[-1].from_s == pytest.approx(start["at"], abs=2)
    assert here("a Cloud VPS host is offline for an hour") == (
        f"off until it is started, after {minutes(account.lost_s)}"
    )


def test_ovirt_restarts_a_vm_somewhat_too_fast(tmp_path: Path) -> None:
    datacenter = estate(DEFAULT_PLATFORM, vm("app"), hosts=hosts(2))
    del datacenter["vms"][0]["boot"]
    run = replay(tmp_path, datacenter, H1_DIES, 3 * MINUTE_S)

    account = account_of(run)
    assert not account.is_open
    assert [recovery.to_host for recovery in run.recoveries] == ["h2"]
    assert here("an oVirt host loses power") == (
        f"back on the other host after {account.lost_s:.0f} s"
    )


def test_ovirt_leaves_a_vm_on_a_host_without_storage(tmp_path: Path) -> None:
    datacenter = estate("none", vm("app", boot=10), hosts=hosts(2))
    cut = {"kind": "partition", "at": FAULT_S, "lasts": "10m", "targets": "h1"}
    run = replay(tmp_path, datacenter, cut | {"planes": ["storage"]}, 11 * MINUTE_S)

    account = account_of(run)
    assert not run.recoveries
    assert not account.is_open
    assert causes_in(account) == "no-storage"
    assert account.lost_s == pytest.approx(10 * MINUTE_S, abs=3)
    assert here("an oVirt host loses both storage paths") == "its VM waits until a path is back"


def test_a_storage_head_fails_over_far_too_fast(tmp_path: Path) -> None:
    datacenter = estate("none", vm("app"), hosts=hosts(2))
    datacenter["storage"]["standby"] = True
    head_dies = {"kind": "array_node_crash", "at": FAULT_S, "targets": "nas-a"}
    run = replay(tmp_path, datacenter, head_dies, MINUTE_S)

    account = account_of(run)
    assert not account.is_open
    assert not run.recoveries
    assert [event.kind for event in run.events].count("array.takeover") == 1
    assert here("one of two ZFS storage heads dies") == f"back after {account.lost_s:.0f} s"


def test_clients_of_an_nfs_server_need_no_remount(tmp_path: Path) -> None:
    datacenter = estate(
        "none",
        vm("nfs", **ONBOOT),
        vm("wiki", host="h2", boot_needs="nfs"),
        hosts=hosts(2),
        storage=LOCAL_DISKS,
        asked=["nfs", "wiki"],
    )
    # With the boots of the host and the guest, the server is back after the 279 real minutes.
    host_is_away = H1_DIES | {"lasts": 279 * MINUTE_S - 60 - 20}
    run = replay(tmp_path, datacenter, host_is_away, 290 * MINUTE_S)

    account = account_of(run)
    assert not account.is_open
    assert account.lost_s == pytest.approx(account_of(run, "nfs").lost_s, abs=2)
    assert here("the host running Miraheze's NFS server is offline") == (
        f"back with the server, after {minutes(account.lost_s)}"
    )
