"""Generated datacenters, and their capacity as a study and as a simulation see it.

A study says how many more VMs fit, and which VMs a lost host leaves without another. Here the VRM
of a simulated world gets the same VMs, and loses the same hosts.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import grpc

from cluster.files.datacenter.loader import CheckedFile, check_file
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import common_pb2, pairs_pb2, pairs_pb2_grpc, vrm_pb2
from cluster.simulated.world.world import SimulatedWorld
from cluster.studies.answers import FEWEST_HOSTS, HEADROOM, answers
from fusion.base import seeds
from fusion.errors import InvalidInput
from fusion.spec import Datacenter, VmSpec
from fusion.studies.headroom import FewestHosts, Headroom
from fusion.studies.loss_results import Loss
from tests.support.worlds.site import Site

RUNNING = common_pb2.VM_STATE_RUNNING

#: Time for the launch, and for failures to be noticed and VMs to be restarted.
LAUNCH_S, FAILOVER_S = 15.0, 100.0

#: VMs that are created one by one; more would only take longer.
MOST_CREATED = 24


class _Drawer:
    """Random parts of a datacenter file."""

    def __init__(self, seed: int) -> None:
        self._draw = seeds.generator(seed, "estate")

    def chance(self, share: float) -> bool:
        return bool(self._draw.random() < share)

    def one_of(self, *values: Any) -> Any:
        return values[int(self._draw.integers(len(values)))]

    def hosts(self) -> list[dict[str, Any]]:
        """Return two to six hosts; sometimes the last is off."""
        sizes = [(8, 16), (16, 32), (8, 48), (24, 24)]
        hosts = []
        for number in range(1, self.one_of(2, 3, 4, 5, 6) + 1):
            cores, gib = self.one_of(*sizes)
            host = {"name": f"h-{number}", "cores": cores, "mhz": 2000, "memory": f"{gib}GiB"}
            if self.chance(0.2):
                host["networks"] = ["lan"]
            if self.chance(0.3):
                host["gpus"] = {"model": "a40", "passthrough": self.one_of(1, 2)}
            hosts.append(host | {"dom0": "none", "rack": f"r-{self.one_of(1, 2)}"})
        if len(hosts) > 2 and self.chance(0.25):
            hosts[-1]["start"] = False
        return hosts

    def vms(self, group: int, first_host: str, *, has_gpus: bool) -> dict[str, Any]:
        """Return a group of VMs."""
        vm: dict[str, Any] = {
            "name": f"g{group}-{{}}",
            "count": self.one_of(1, 2, 3, 4),
            "vcpus": self.one_of(1, 2, 4),
            "mhz": 2000,
            "memory": f"{self.one_of(1, 2, 3, 4, 6, 8)}GiB",
            "boot": "1s",
            "workload": {"kind": "constant", "percent": self.one_of(5, 10, 20)},
        }
        if self.chance(0.3):
            vm["cpu"] = {"reservation": self.one_of(500, 1000, 2000)}
        if self.chance(0.3):
            size = f"{self.one_of(10, 20, 40)}GiB"
            vm["volumes"] = [{"size": size, "datastore": "fast", "thin": False}]
        if self.chance(0.2):
            vm["fault_tolerance"] = True
        if self.chance(0.15):
            vm["pinned_to"] = first_host
        if self.chance(0.2):
            vm["ha"] = False
        if self.chance(0.2):
            vm["nics"] = [{"network": self.one_of("lan", "dmz")}]
        if self.chance(0.2):
            vm["restart_priority"] = self.one_of("high", "low")
        if has_gpus and not {"fault_tolerance", "pinned_to"} & vm.keys() and self.chance(0.3):
            vm |= {"gpu": "a40", "memory_reservation": "100%"}
        elif self.chance(0.2):
            vm["memory_reservation"] = "100%"
        return vm

    def cluster(self, first_host: str) -> dict[str, Any]:
        """Return a cluster with its admission control and rules."""
        cluster: dict[str, Any] = {"name": "c", "placement": self.one_of("balance", "pack")}
        if self.chance(0.4):
            cluster["admission"] = self.one_of(
                {"policy": "slots", "tolerated_hosts": 1},
                {"policy": "percentage", "cpu": 25, "memory": 25},
                {"policy": "spare-hosts", "hosts": [first_host]},
            )
        if self.chance(0.2):
            cluster["memory_overcommit"] = {"ratio": self.one_of(1.25, 1.5)}
        rules = [
            {"name": kind, "kind": kind, "vms": vms}
            for kind, vms in (("keep-apart", "g1-*"), ("keep-together", "g2-*"))
            if self.chance(0.3)
        ]
        if self.chance(0.15):
            rules.append({"name": "racks", "kind": "keep-apart", "vms": "g3-*", "across": "racks"})
        if self.chance(0.15):
            to_hosts = {"name": "hosts", "kind": "vms-to-hosts", "vms": "g4-*"}
            strength = self.one_of("must", "should", "must-not", "should-not")
            rules.append(to_hosts | {"hosts": [first_host], "strength": strength})
        if self.chance(0.3):
            cluster["limits"] = self.one_of({"memory": "80%"}, {"vcpus_per_core": 0.5})
        return cluster | ({"rules": rules} if rules else {})


def generated(seed: int) -> dict[str, Any]:
    """Return a datacenter file: few hosts of different sizes, with VMs that nearly fill them."""
    drawer = _Drawer(seed)
    hosts = drawer.hosts()
    room_gib = sum(int(host["memory"][:-3]) for host in hosts) * drawer.one_of(0.3, 0.6, 0.95)
    vms = [{"name": "only", "vcpus": 1, "mhz": 2000, "memory": "1GiB", "boot": "1s"}]
    for group in range(1, 5):
        has_gpus = any("gpus" in host for host in hosts)
        vm = drawer.vms(group, hosts[0]["name"], has_gpus=has_gpus)
        room_gib -= vm["count"] * int(vm["memory"][:-3])
        if room_gib > 0:
            vms.append(vm)
    fast = {"name": "fast", "capacity": drawer.one_of("100GiB", "200GiB", "400GiB")}
    array = {"name": "san-1", "datastores": [fast, {"name": "large", "capacity": "50TiB"}]}
    return {
        "datacenter": f"estate-{seed}",
        "seed": 1 + seed,
        "clusters": [drawer.cluster(hosts[0]["name"])],
        "storage": {"arrays": [array]},
        "hosts": hosts,
        "vms": vms,
    }


def differences(content: dict[str, Any], folder: Path) -> list[str]:
    """Return where the study of a datacenter differs from its simulation; empty if nowhere.

    A file that is refused has no differences.
    """
    file = folder / "estate.yaml"
    file.write_text(json.dumps(content, indent=1), encoding="utf-8")
    try:
        checked = check_file(str(file))
        checked.expand()
    except InvalidInput:
        return []
    found = answers(checked, ["host:any"], [HEADROOM, FEWEST_HOSTS], 3600.0)
    found_none = {vm for reason in found.without_room for vm in reason.vms}
    differing = _launched(checked, found_none)
    for headroom in (found.headroom or ())[:2]:
        differing += _created(checked, headroom)
    for fewest in found.fewest or ():
        differing += _enough(checked, fewest)
    for loss in found.losses["host:any"]:
        differing += _lost(checked, loss, found_none)
    return differing


def _site(datacenter: Datacenter) -> Site:
    site = Site(SimulatedWorld(datacenter, 1))
    site.world.launch()
    site.wait(LAUNCH_S)
    return site


def _enough(checked: CheckedFile, found: FewestHosts) -> list[str]:
    """Switch off all hosts but those that are enough, and start the VMs where they fit.

    Losses are left out: the VRM restarts VMs one after the other, and may miss the only way.
    """
    differing, datacenter = [], checked.expand()
    for kept, places in (
        (found.kept, found.places),
        (found.kept_with_spares, found.places_with_spares),
    ):
        if places and (stopped := _without_host(_with_hosts(datacenter, kept, places))):
            differing.append(f"{len(kept)} hosts are enough, but not for {sorted(stopped)}")
    return differing


def _with_hosts(
    datacenter: Datacenter, kept: Collection[str], places: Mapping[str, str]
) -> Datacenter:
    return replace(
        datacenter,
        hosts=tuple(replace(host, start=host.name in kept) for host in datacenter.hosts),
        vms=tuple(replace(vm, initial_host=places[vm.spec.name]) for vm in datacenter.vms),
    )


def _without_host(datacenter: Datacenter) -> set[str]:
    """Return the VMs that do not run after the launch."""
    site = _site(datacenter)
    with site.world:
        return _stopped(site)


def _stopped(site: Site) -> set[str]:
    return {name for name, vm in site.vms().items() if vm.state != RUNNING}


def _launched(checked: CheckedFile, foreseen: set[str]) -> list[str]:
    site = _site(checked.expand())
    with site.world:
        stopped = _stopped(site)
    if stopped == foreseen:
        return []
    return [f"launch: no host for {sorted(foreseen)}, simulated {sorted(stopped)}"]


def _created(checked: CheckedFile, headroom: Headroom) -> list[str]:
    """Create as many VMs as fit, and one more, which must not run unless processors are short."""
    like = headroom.size.example.request.vm
    spec = next(vm.spec for vm in checked.expand().vms if vm.spec.name == like)
    count = min(headroom.now, MOST_CREATED)
    site = _site(checked.expand())
    with site.world:
        for number in range(1, count + 1):
            if not _runs(site, replace(spec, name=f"more-{number}")):
                return [f"headroom like {like}: {headroom.now} fit, {number - 1} started"]
        processors = "processors" in headroom.why or "run out of CPU" in headroom.why
        if count == headroom.now and not processors and _runs(site, replace(spec, name="last")):
            return [f"headroom like {like}: {headroom.now} fit ({headroom.why}), one more started"]
    return []


def _standbys(site: Site) -> set[str]:
    """Return the VMs that have a standby, by name."""
    stub = pairs_pb2_grpc.FaultToleranceStub(site.channel)

    async def asked() -> set[str]:
        answer = await stub.ListPairs(pairs_pb2.ListPairsQuery())
        return {pair.vm_name for pair in answer.pairs if pair.standby}

    return site.world.run(asked())


def _runs(site: Site, spec: VmSpec) -> bool:
    """Create and start a VM; return whether it runs, with its standby if it needs one."""
    request = vrm_pb2.CreateVmRequest(
        request_id=f"create {spec.name}", spec=vm_to_message(spec), start=True
    )
    try:
        site.end(site.ask(partial(site.vrm.CreateVm, request)))
    except grpc.aio.AioRpcError:
        return False
    site.wait(3.0)
    vm = site.vms().get(spec.name)
    if vm is None or vm.state != RUNNING:
        return False
    return spec.fault_tolerance is None or spec.name in _standbys(site)


def _lost(checked: CheckedFile, loss: Loss, without: set[str]) -> list[str]:
    site = _site(checked.expand())
    unprotected = {vm.spec.name for vm in checked.expand().vms if not vm.spec.ha}
    with site.world:
        for host in loss.hosts:
            site.world.kill_host(host)
        site.wait(FAILOVER_S)
        stopped = _stopped(site) - without - unprotected
    foreseen = {vm for reason in loss.left_out for vm in reason.vms} - unprotected
    if len(stopped) == len(foreseen):
        return []
    return [f"{loss.what}: no host for {sorted(foreseen)}, simulated {sorted(stopped)}"]
