"""Changes of the settings and the devices of a VM."""

from __future__ import annotations

import warnings
from collections.abc import Iterable
from functools import partial

from cluster.api import values
from cluster.api.handles.names import optional_name
from cluster.api.handles.network_parts import PortGroup
from cluster.api.handles.tasks import Task
from cluster.api.handles.vm_details import (
    DiskDevice,
    GuestFaultResponse,
    GuestSystem,
    SchedulingClass,
    VnicKind,
    WakeOnRequest,
)
from cluster.api.handles.vm_life_cycle import VmHandle
from cluster.api.operations import vm_devices
from cluster.api.operations.vm_numa import Numbers
from cluster.api.operations.vm_settings import ChangedVmSettings, change_vm, vm_change
from cluster.api.values import Duration, Frequency, Size
from fusion.errors import InvalidInput

__all__ = ["Numbers"]


class ConfigurableVm(VmHandle):
    """Part of ``Vm``."""

    def set(
        self,
        *,
        vcpus: int | None = None,
        memory: Size | None = None,
        cpu_shares: int | None = None,
        cpu_limit: Frequency | None = None,
        cpu_reservation: Frequency | None = None,
        cpu_scheduling: SchedulingClass | str | None = None,
        memory_reservation: Size | None = None,
        numa: Numbers | None = None,
        pin_cpus: Numbers | None = None,
        virtual_nodes: int | str | None = None,
        on_guest_fault: GuestFaultResponse | str | None = None,
        disk_timeout: Duration | None = None,
        ha: bool | None = None,
        autostart: bool | None = None,
        autostart_delay: Duration | None = None,
        boot_needs: str | Iterable[str] | None = None,
        boot_needs_timeout: Duration | None = None,
        disk: str | None = None,
        disk_device: DiskDevice | str | None = None,
        guest: GuestSystem | str | None = None,
        auto_scale: tuple[int, int] | str | None = None,
        hibernate_at: str | Iterable[str] | None = None,
        wake_at: str | Iterable[str] | None = None,
        idle: Duration | None = None,
        idle_load: float | str | None = None,
        wake_on_request: WakeOnRequest | str | None = None,
        at_restart: bool = False,
        wait: bool = True,
    ) -> Task:
        """Change the given settings. Any that the running guest can't accept apply at next restart.

        ``"none"`` removes a limit, disk load, timeout, boot needs, automatic scaling, an idle time,
        or times such as ``"mon-fri 7:30"``. ``"auto"`` lets the host choose ``numa``, ``pin_cpus``
        and ``virtual_nodes``. ``memory_reservation`` can be a share such as ``"100%"``.
        ``idle_load`` is in percent. You can change ``disk`` and ``disk_device`` only while the VM
        is stopped. A VM without ``ha`` restarts with its own host if ``autostart`` is set. After
        booting, the guest doesn't respond until one VM for each pattern in ``boot_needs`` is
        working.
        """
        change = vm_change(ChangedVmSettings.from_arguments(locals()))
        return self._order(partial(change_vm, change=change), wait)

    def attach(
        self,
        *,
        nic: str | None = None,
        port_group: PortGroup | str | None = None,
        address: str | None = None,
        kind: VnicKind | str | None = None,
        gpu: str | None = None,
        shared: bool = False,
        gpu_load: float | str | None = None,
        at_restart: bool = False,
        wait: bool = True,
    ) -> Task:
        """Attach a NIC for the network ``nic`` or a ``port_group``, or a GPU of the given model.

        A GPU is attached at the VM's next restart. ``gpu_load`` is how much of a ``shared`` GPU the
        guest uses under full load, by default 50 percent.
        """
        vm_devices.check_one_device(nic is not None or port_group is not None, gpu is not None)
        if gpu is not None:
            if address is not None or kind is not None:
                raise InvalidInput("address, kind: only valid with nic or port_group")
            values.switch(at_restart, "at_restart")
            model, load = values.text(gpu, "gpu"), 50.0 if gpu_load is None else gpu_load
            order = partial(vm_devices.attach_gpu, gpu=model, shared=shared, load=load)
            return self._order(order, wait)
        if shared or gpu_load is not None:
            raise InvalidInput("shared, gpu_load: only valid with gpu")
        network = "" if nic is None else values.text(nic, "nic")
        group = optional_name(self._driver, port_group, PortGroup, "port_group")
        order = partial(
            vm_devices.attach_nic,
            network=network,
            port_group=group,
            address="" if address is None else values.text(address, "address"),
            kind=VnicKind.VIRTIO if kind is None else kind,
            at_restart=at_restart,
        )
        warning = self._driver.read(
            lambda it: vm_devices.explain_nic(it, self._name, network, group)
        )
        task = self._order(order, wait)
        if warning:
            warnings.warn(warning, RuntimeWarning, stacklevel=2)
        return task

    def detach(
        self,
        *,
        nic: str | None = None,
        gpu: bool = False,
        at_restart: bool = False,
        wait: bool = True,
    ) -> Task:
        """Detach the NIC with the port or network ``nic``, or the GPU at the next restart."""
        vm_devices.check_one_device(nic is not None, values.switch(gpu, "gpu"))
        values.switch(at_restart, "at_restart")
        if gpu:
            return self._order(vm_devices.detach_gpu, wait)
        order = partial(vm_devices.detach_nic, nic=values.text(nic, "nic"), at_restart=at_restart)
        return self._order(order, wait)


COMMANDS = {"vm set": "Vm.set", "vm attach": "Vm.attach", "vm detach": "Vm.detach"}
