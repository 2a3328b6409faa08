"""Hosts on standby: they are empty, not needed, and back when VMs have no room."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from dataclasses import replace

import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.hosts.checks import HostChecks
from cluster.roles.vrm.hosts.evacuation import Evacuation
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.runtime.injector import Health
from cluster.runtime.network import Plane
from cluster.simulated.chaos.injector import SimulatedInjector
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.errors import Refused
from fusion.settings.balancing import Automation, PowerSettings
from fusion.spec import GIB, Admission, AdmissionKind, ClusterSpec, StorageFault
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.placement.power_management import PowerManagement, power_management
from tests.support.worlds.site import SUCCEEDED, Site, site

BOOT_S = 60.0

BOOTING = common_pb2.HOST_STATE_BOOTING
NORMAL = common_pb2.HOST_STATE_NORMAL
OFF = common_pb2.HOST_STATE_POWERED_OFF
FAULTY = common_pb2.HOST_STATE_FAULTY
RUNNING = common_pb2.VM_STATE_RUNNING
CANCELLED = vrm_pb2.TASK_STATUS_CANCELLED


@contextmanager
def managed(
    *,
    hosts: int = 4,
    vms: int = 4,
    cluster: ClusterSpec | None = None,
    pinned_to: str = "",
    migration_bps: float = 1e10,
    seed: int = 1,
) -> Iterator[tuple[Site, PowerManagement]]:
    """Yield hosts that boot in a minute, with running VMs, of which three fit on each host."""
    specs = [replace(disk_vm(f"web-{n}", gib=5), pinned_to=pinned_to) for n in range(vms)]
    power = PowerSettings(Automation.MANUAL)
    of = replace(cluster or ClusterSpec("production"), power=power)
    plain = stored(specs, hosts=hosts, cluster=of)
    slow = tuple(replace(host, boot_s=BOOT_S, migration_bps=migration_bps) for host in plain.hosts)
    with power_management() as managing, site(replace(plain, hosts=slow), seed) as here:
        yield here, managing


GUARDED = ClusterSpec("production", admission=Admission(AdmissionKind.SLOTS))
BY_RESERVATIONS = replace(GUARDED, admission=replace(GUARDED.admission, counts_reservations=True))


def standby(here: Site) -> list[str]:
    """Return the hosts that are on standby."""

    async def asked() -> list[str]:
        answer = await here.vrm.ListHosts(vrm_pb2.ListHostsQuery())
        return [host.spec.name for host in answer.hosts if host.standby]

    return here.world.run(asked())


def put_on_standby(here: Site, power: PowerManagement, *hosts: str) -> None:
    for task in power.put_on_standby(here, *hosts):
        assert here.end(task).status == SUCCEEDED


def switch(here: Site, host: str, *, on: bool) -> vrm_pb2.Task:
    action = vrm_pb2.POWER_ACTION_ON if on else vrm_pb2.POWER_ACTION_OFF
    return here.order(lambda: here.vrm.PowerHost(vrm_pb2.PowerHostOrder(host=host, action=action)))


def kinds(here: Site) -> list[str]:
    return [event.kind for event in here.events()]


def test_a_host_goes_on_standby_without_its_vms_and_stays_there() -> None:
    with managed() as (here, power):
        put_on_standby(here, power, "cna-01", "cna-02")
        assert standby(here) == ["cna-01", "cna-02"]
        assert here.host_states()["cna-01"] == OFF
        assert {vm.host for vm in here.vms().values()} == {"cna-03", "cna-04"}
        here.world.kill_vrm()
        here.world.run(here.world.start_vrm())
        here.wait(5.0)
        assert standby(here) == ["cna-01", "cna-02"]
        switch(here, "cna-01", on=False)  # it is to stay off now
        switch(here, "cna-02", on=True)
        assert standby(here) == []
        here.settle()


@pytest.mark.parametrize("cluster", [GUARDED, BY_RESERVATIONS], ids=["memory", "reservations"])
def test_a_host_that_admission_control_needs_stays_on(cluster: ClusterSpec) -> None:
    with managed(hosts=3, cluster=cluster) as (here, power):
        # Three VMs of 5 GiB fit on each host: two hosts and one to spare for four VMs.
        with pytest.raises(Refused, match="without cna-01, cluster production would not have"):
            power.put_on_standby(here, "cna-01")
        assert here.host_states()["cna-01"] == NORMAL


def test_a_host_is_kept_if_another_dies_while_its_vms_leave() -> None:
    with managed(cluster=GUARDED) as (here, power):
        here.world.kill_host("cna-02")
        here.wait(2.0)  # the VRM has not missed it yet
        (task,) = power.put_on_standby(here, "cna-01")
        ended = here.end(task)
        assert ended.status == CANCELLED
        assert ended.reason.startswith("cancelled by high availability: host cna-01 is in service")
        assert here.host_states()["cna-01"] == NORMAL
        here.settle()


def test_a_host_that_is_being_emptied_is_kept_for_lost_vms() -> None:
    with managed(hosts=3, vms=6, migration_bps=1e8) as (here, power):
        (task,) = power.put_on_standby(here, "cna-01")  # the other two will be full
        here.world.kill_host("cna-02")
        ended = here.end(task)
        assert ended.status == CANCELLED
        assert ended.reason.startswith("cancelled by high availability: host cna-01 is in service")
        assert "host.requested" not in kinds(here)
        here.settle()


@pytest.mark.seeds(1)
@pytest.mark.parametrize("second", ["none", "host", "vrm", "array"])
def test_lost_vms_get_hosts_on_standby_whatever_else_fails(second: str, seed: int) -> None:
    with managed(hosts=5, vms=6, seed=seed) as (here, power):
        put_on_standby(here, power, "cna-01", "cna-02", "cna-03")
        here.world.kill_host("cna-04")  # three VMs fit on each host
        here.until(lambda: BOOTING in here.host_states().values(), "a host to boot")
        booting = [name for name, state in here.host_states().items() if state == BOOTING]
        assert len(booting) == 1  # one has room for all three
        here.wait(BOOT_S / 2)
        if second == "host":
            here.world.run(here.world.supply.off(booting[0]))
        elif second == "vrm":
            here.world.kill_vrm()
            here.world.run(here.world.start_vrm())
        elif second == "array":
            here.world.kill_array("san-1")
            here.wait(BOOT_S)
            here.world.run(here.world.start_array("san-1"))
        here.settle()
        on = [name for name, state in here.host_states().items() if state == NORMAL]
        assert len(on) == 2
        assert (booting[0] in on) is (second != "host")
        assert len(standby(here)) == (1 if second == "host" else 2)


def test_no_host_is_switched_on_for_vms_that_none_could_take() -> None:
    with managed(hosts=3, vms=2, pinned_to="cna-02") as (here, power):
        put_on_standby(here, power, "cna-01")
        here.world.kill_host("cna-02")
        here.until(lambda: "vm.failover.waits" in kinds(here), "VMs without a host")
        here.wait(BOOT_S)
        assert standby(here) == ["cna-01"]


def test_a_vm_that_only_a_host_on_standby_can_take_starts_there() -> None:
    with managed(hosts=2, vms=2) as (here, power):
        put_on_standby(here, power, "cna-01")
        task = start_large(here)
        here.wait(BOOT_S / 2)
        (waiting,) = [each for each in here.tasks() if each.id == task.id]
        assert waiting.reason == "no active host has room; waiting for host cna-01"
        assert here.end(task).status == SUCCEEDED
        assert here.vms()["large"].host == "cna-01"
        assert standby(here) == []
        here.settle()


@pytest.mark.parametrize("kind", [FaultKind.HOST_CRASH, FaultKind.REBOOT])
def test_a_host_on_standby_has_no_power_to_lose(kind: FaultKind) -> None:
    with managed() as (here, power):
        put_on_standby(here, power, "cna-01")
        injector = SimulatedInjector(here.world)

        async def strike() -> Health:
            name = await injector.inject(Fault(kind, 0.0, 0.0, ("cna-01",)))
            health = await injector.health(name)
            await injector.heal(name)
            return health

        assert not here.world.run(strike()).acting
        here.wait(2 * BOOT_S)
        assert standby(here) == ["cna-01"]
        here.settle()


def test_a_host_that_goes_off_with_a_vm_is_found() -> None:
    def none(_: object) -> Callable[..., Coroutine[None, None, None]]:
        async def evacuate(*_: object) -> None:
            """Leave all VMs where they are."""

        return evacuate

    unchecked = replaced(HostChecks, "check_unneeded", lambda _: lambda *_: None)
    with replaced(Evacuation, "evacuate", none), unchecked, managed() as (here, power):
        host = here.vms()["web-0"].host
        power.put_on_standby(here, host)
        here.wait(5.0)
        assert f"host {host} went on standby with VM i-" in here.found[0].text


def test_a_host_that_goes_off_though_it_is_needed_is_found() -> None:
    unchecked = replaced(AdmissionControl, "check_without", lambda _: lambda *_, **__: None)
    with unchecked, managed(hosts=3, cluster=GUARDED) as (here, power):
        put_on_standby(here, power, "cna-01")
        assert [each.invariant for each in here.found] == ["only failures use reserved capacity"]
        assert here.found[0].text.startswith(
            "host cna-01 went on standby, and cluster production has"
        )


def start_large(here: Site) -> vrm_pb2.Task:
    """Create a VM that only an empty host can take, and start it."""
    create = vrm_pb2.CreateVmRequest(start=True)
    create.spec.CopyFrom(here.vms()["web-0"].spec)
    create.spec.name, create.spec.memory_bytes = "large", 10 * 2**30
    return here.ask(lambda: here.vrm.CreateVm(create))


def test_a_stop_ends_the_wait_for_a_host() -> None:
    with managed(hosts=2, vms=2) as (here, power):
        put_on_standby(here, power, "cna-01")
        starting = start_large(here)
        here.wait(BOOT_S / 2)
        stop = vrm_pb2.VmOrder(vm="large", mode=common_pb2.STOP_MODE_FORCE)
        stopped = here.order(lambda: here.vrm.StopVm(stop))
        assert stopped.ended_s - stopped.started_s < 1.0
        assert "because of a later request" in here.end(starting).reason
        assert here.vms()["large"].state == common_pb2.VM_STATE_STOPPED


def test_a_start_still_waits_for_its_host_after_a_restart_of_the_vrm() -> None:
    with managed(hosts=2, vms=2) as (here, power):
        put_on_standby(here, power, "cna-01")
        starting = start_large(here)
        here.wait(BOOT_S / 2)
        here.world.kill_vrm()
        here.world.run(here.world.start_vrm())
        assert here.end(starting).status == SUCCEEDED
        assert here.vms()["large"].host == "cna-01"


def test_a_start_gets_the_host_that_admission_control_needs_for_it() -> None:
    with managed(hosts=4, vms=4, cluster=GUARDED) as (here, power):
        put_on_standby(here, power, "cna-01")  # three hosts with three slots each: six are usable
        vms = [here.vms()[f"web-{n}"].spec for n in range(3)]
        for number, spec in enumerate(vms):
            create = vrm_pb2.CreateVmRequest(start=True)
            create.spec.CopyFrom(spec)
            create.spec.name = f"more-{number}"
            here.order(lambda create=create: here.vrm.CreateVm(create))
            assert standby(here) == (["cna-01"] if number < 2 else [])
        here.settle()


@pytest.mark.parametrize("cluster", [GUARDED, BY_RESERVATIONS], ids=["memory", "reservations"])
def test_a_vm_that_starts_gets_the_host_that_keeps_memory_for_a_failure(
    cluster: ClusterSpec,
) -> None:
    with managed(hosts=3, vms=4, cluster=cluster) as (here, power):
        here.order(lambda: here.vrm.StopVm(vrm_pb2.VmOrder(vm="web-0")))
        put_on_standby(here, power, "cna-01")
        started = here.order(lambda: here.vrm.StartVm(vrm_pb2.VmOrder(vm="web-0")))
        assert started.status == SUCCEEDED
        here.until(lambda: here.host_states()["cna-01"] == NORMAL, "the host")
        here.settle()


@pytest.mark.parametrize("cluster", [GUARDED, BY_RESERVATIONS], ids=["memory", "reservations"])
def test_a_vm_that_grows_gets_the_host_that_admission_control_needs_for_it(
    cluster: ClusterSpec,
) -> None:
    with managed(hosts=4, vms=5, cluster=cluster) as (here, power):
        put_on_standby(
            here, power, "cna-01"
        )  # the others have three slots each, or two larger ones
        order = vrm_pb2.ReconfigureVmOrder(vm="web-0", mask=FieldMask(paths=["memory_bytes"]))
        order.spec.memory_bytes = 7 * GIB
        assert here.order(lambda: here.vrm.ReconfigureVm(order)).status == SUCCEEDED
        assert here.vms()["web-0"].spec.memory_bytes == 7 * GIB
        here.until(lambda: here.host_states()["cna-01"] == NORMAL, "the host")
        here.settle()


def test_a_host_on_standby_takes_the_vms_of_the_only_one_without_storage() -> None:
    cluster = ClusterSpec("production", storage_fault=StorageFault.RESTART)
    with managed(hosts=2, vms=2, cluster=cluster) as (here, power):
        put_on_standby(here, power, "cna-01")
        for peers in (("cna-02", "san-1"), ("san-1", "cna-02")):
            here.world.wires.cut(*peers, Plane.STORAGE)
        here.until(lambda: here.host_states()["cna-01"] == NORMAL, "the host")
        here.until(here.all_run, "the VMs")
        assert {vm.host for vm in here.vms().values()} == {"cna-01"}
