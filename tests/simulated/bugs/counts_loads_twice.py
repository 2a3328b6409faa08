"""An array keeps the disk load of a VM that another host has."""

from contextlib import AbstractContextManager
from dataclasses import replace

from fusion.settings.disk_loads import DiskLoad, DiskRate
from fusion.spec import Datacenter
from fusion.storage.load_sharing import ArrayLoad
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.trial import stored_datacenter

#: A boot wants a third of an array, and a busy guest a tenth.
LOAD = DiskLoad(works=DiskRate(50.0), boots=DiskRate(170.0, read_share=0.65), scaled=True)


def loaded_datacenter(hosts_per_actor: int = 1) -> Datacenter:
    """Return ``stored_datacenter`` with disk loads: its arrays are too slow for several boots."""
    plain = stored_datacenter(hosts_per_actor)
    vms = tuple(replace(vm, spec=replace(vm.spec, disk=LOAD)) for vm in plain.vms)
    return replace(plain, vms=vms, renewal_s=3.0, lease_s=9.0)


SEEDS = 3
KINDS = {"migrate": 1}
DATACENTER = loaded_datacenter


def planted() -> AbstractContextManager[None]:
    return replaced(ArrayLoad, "forget", lambda _: lambda load, vm_numbers: None)
