"""``vm show``, ``vm create`` and ``vm set``: the commands that know all settings of a VM."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import vms as operations
from cluster.api.operations.down_vms import checked_vms
from cluster.api.operations.fault_tolerance import pair_of_vm
from cluster.api.operations.programs import program_row
from cluster.api.operations.rows import Row
from cluster.api.operations.vm_details import vm_details
from cluster.api.operations.vm_settings import change_vm, new_vm, vm_change
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vm_options import (
    CommonOptions,
    CreateOptions,
    SetOptions,
    changed_vm_settings,
    explain_cpus,
    new_vm_settings,
)
from cluster.cli.resources.vms import Vm, Vms
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.option_groups import with_groups
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.program_rows import program_facts
from cluster.cli.terminal.submission import (
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.vm_facts import vm_facts
from cluster.cli.terminal.vm_orders import submit_orders
from cluster.rpc.v1 import vrm_pb2 as vrm

vm_configuration = typer.Typer()


@vm_configuration.command("show")
def show_vm(name: Vm, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show a VM's configuration, CPU usage and fault tolerance status."""

    async def read(client: RemoteConnection) -> tuple[vrm.Vm, Row | None, Row | None]:
        vm = await operations.find_vm(client, name, shared_memory=True)
        (vm,) = await checked_vms(client, [vm])
        return vm, program_row(client, vm), await pair_of_vm(client, vm)

    vm, program, pair = ask(datacenter, read)
    if json:
        output.document(vm_details(vm) | {"program": program, "ft_pair": pair})
    else:
        facts = vm_facts(vm, pair) | (program_facts(program) if program else {})
        tables.show_facts(output.console(), facts)


@vm_configuration.command("create")
@with_groups
@submits_tasks
def create_vm(
    name: Annotated[str, typer.Argument(metavar="NAME", help="Name of the new VM.")],
    *,
    options: SubmitOptions,
    creation: CreateOptions,
    common: CommonOptions,
    start: Annotated[bool, typer.Option("--start", help="Also start the VM.")] = False,
) -> None:
    """Create a VM with a constant CPU load.

    For loads that vary over time, define the VM in the datacenter file.
    """
    spec = new_vm(name, new_vm_settings(creation, common))
    explain_cpus(common.cpus)
    submit_orders(
        [name], lambda client, _: operations.create_vm(client, spec, start), "created", options
    )


@vm_configuration.command("set")
@with_groups
@submits_tasks
def set_vms(
    names: Vms, *, options: SubmitOptions, changes: SetOptions, common: CommonOptions
) -> None:
    """Change the vCPUs, memory, limits and other settings of VMs.

    Changes take effect at the next tick. If a running guest doesn't support a change, it is applied
    at the next restart, and the output says so. --disk and --disk-device require a stopped VM.
    """
    change = vm_change(changed_vm_settings(changes, common))
    explain_cpus(common.cpus)
    submit_orders(names, partial(change_vm, change=change), "changed", options)
