"""VMs with their snapshots, clones, templates, exports and tasks."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster import Datacenter, Refused, Vm


def tour(dc: Datacenter) -> list[object]:
    vm = dc.vms.create("toured", memory="512MiB", boot="500ms", shutdown="500ms")
    found = [*_life_cycle(dc, vm), *_moves(dc, vm), *_images(dc, vm)]
    vm.delete()
    return [*found, "toured" in dc.vms]


def _life_cycle(dc: Datacenter, vm: Vm) -> list[object]:
    task = vm.start(wait=False)
    found: list[object] = [task.wait().status, task.ended, dc.tasks[task.id].kind]
    for order in (vm.pause, vm.resume, vm.hibernate, vm.wake, vm.reboot):
        found += [order().kind, vm.state]
    vm.set(cpu_limit="1GHz")
    vm.attach(port_group="default")
    found += [vm.cpu_limit_mhz, len(vm.nics), vm.show().vcpus, vm.to_dict()["name"]]
    vm.detach(nic=f"{vm}.{len(vm.nics) - 1}")
    return [*found, len(vm.nics), vm in dc.vms.where(host=vm.host)]


def _moves(dc: Datacenter, vm: Vm) -> list[object]:
    found: list[object] = [vm.protect(dry_run=True).passed]
    task = vm.migrate(wait=False)
    with suppress(Refused):  # an idle guest may have moved already
        task.cancel()
    dc.wait_until(lambda: task.ended)
    old, plan = vm.host, vm.migrate(dry_run=True)
    vm.migrate(plan.destination, compression="lz4")
    found += [plan.passed, vm.host != old, vm.migrations[-1].outcome, len(dc.migrations) >= 2]
    vm.protect(timeout="5s")
    pair = vm.ft_pair
    assert pair is not None
    vm.switch()
    is_taken_over = vm.host == pair.standby == dc.takeovers[-1].to_host
    found += [is_taken_over, vm.name in [each.vm_name for each in dc.ft_pairs]]
    vm.unprotect()
    return [*found, vm.ft_pair]


def _images(dc: Datacenter, vm: Vm) -> list[object]:
    snapshot = vm.snapshot("before")
    vm.stop("force")
    snapshot.restore()
    found: list[object] = [snapshot.current, [each.name for each in vm.snapshots]]
    template = dc.templates.create("toured-image", snapshot)
    template.update(vm)
    made = [vm.clone("toured-clone"), *template.deploy("toured-desk", count=2, linked=True)]
    with TemporaryDirectory() as folder:
        export = vm.export(Path(folder, "vm.tar"))
        made.append(dc.vms.import_(export.file, "toured-import", new_addresses=True))
    found += [template.clones, [(each.name, each.state) for each in made]]
    for each in made:
        each.delete()
    template.delete()
    snapshot.delete()
    return [*found, len(dc.templates), len(vm.snapshots)]
