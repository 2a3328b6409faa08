"""``vm attach`` and ``vm detach``: network cards and GPUs of VMs."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import vm_devices
from cluster.cli.resources.host_changes import with_warning
from cluster.cli.resources.vm_options import AtRestart
from cluster.cli.resources.vms import Vms
from cluster.cli.terminal.options import percentage
from cluster.cli.terminal.submission import SubmitOptions, submits_tasks
from cluster.cli.terminal.vm_orders import submit_orders
from fusion.settings.vnics import VnicKind

vm_hot_plug = typer.Typer()


@vm_hot_plug.command("attach")
@submits_tasks
def attach_devices(
    names: Vms,
    *,
    options: SubmitOptions,
    nic: Annotated[
        str | None,
        typer.Option(
            "--nic",
            metavar="NETWORK",
            help="Add a NIC on this host network. For a port group, use --port-group.",
        ),
    ] = None,
    port_group: Annotated[
        str,
        typer.Option(metavar="GROUP", help="Port group for the new NIC, on a distributed switch."),
    ] = "",
    address: Annotated[
        str, typer.Option(metavar="IP", help="IP address for the new NIC; default: a free address.")
    ] = "",
    kind: Annotated[VnicKind, typer.Option(help="Adapter type for the new NIC.")] = VnicKind.VIRTIO,
    gpu: Annotated[
        str | None,
        typer.Option("--gpu", metavar="MODEL", help="Add a GPU of this model at the next restart."),
    ] = None,
    shared: Annotated[
        bool,
        typer.Option(
            "--shared", help="Share the GPU with other VMs (vGPU) instead of passing it through."
        ),
    ] = False,
    gpu_load: Annotated[
        float,
        typer.Option(
            parser=percentage,
            metavar="P",
            help="Percentage of a shared GPU that the guest uses under full load.",
        ),
    ] = 50.0,
    at_restart: AtRestart = False,
) -> None:
    """Add a NIC or GPU to VMs.

    If a running guest does not support hot-plug, the device is added at its next restart, and the
    output says so.
    """
    vm_devices.check_one_device(nic is not None or bool(port_group), gpu is not None)
    if gpu is None:
        attach = partial(
            vm_devices.attach_nic,
            network=nic or "",
            port_group=port_group,
            address=address,
            kind=kind,
            at_restart=at_restart,
        )
        explain = partial(vm_devices.explain_nic, network=nic or "", port_group=port_group)
        order = with_warning(attach, explain)
    else:
        order = partial(vm_devices.attach_gpu, gpu=gpu, shared=shared, load=gpu_load)
    submit_orders(names, order, "changed", options)


@vm_hot_plug.command("detach")
@submits_tasks
def detach_devices(
    names: Vms,
    *,
    options: SubmitOptions,
    nic: Annotated[
        str | None,
        typer.Option(
            "--nic",
            metavar="NAME",
            help="NIC to remove, identified by its port (such as web.1) or its network.",
        ),
    ] = None,
    gpu: Annotated[bool, typer.Option("--gpu", help="Remove the GPU at the next restart.")] = False,
    at_restart: AtRestart = False,
) -> None:
    """Remove a NIC or GPU from VMs."""
    vm_devices.check_one_device(nic is not None, gpu)
    if nic is None:
        submit_orders(names, vm_devices.detach_gpu, "changed", options)
    else:
        order = partial(vm_devices.detach_nic, nic=nic, at_restart=at_restart)
        submit_orders(names, order, "changed", options)
