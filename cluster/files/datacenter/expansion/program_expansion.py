"""Expansion of programs to the VMs of their groups, and of probes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from cluster.files.datacenter.expansion.plan import VmPlan
from cluster.files.datacenter.reading.origins import Origins
from cluster.files.datacenter.schema.program_schema import Probe, Program, Ready
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.availability.services.probed import probed
from fusion.programs import words
from fusion.settings.programs import Contact, ProbeSpec, Programs, ProgramSpec, Restart
from fusion.spec import Datacenter


def programs(file: DatacenterFile, vms: Sequence[VmPlan], origins: Origins) -> Programs:
    """Return the programs and probes that ``file`` would run."""
    folder = str(origins.top.programs_folder.absolute())

    def other_folder(place: str) -> str:
        """Return the folder of the base that has ``place``, unless it is that of the file."""
        own = str(origins.origin_of(place).file.programs_folder.absolute())
        return "" if own == folder else own

    specs: list[ProgramSpec] = []
    for plan in vms:
        if (program := plan.group.program) is not None:
            own = other_folder(f"{plan.place}.program")
            specs += (_program(name, program, plan.group.shutdown, own) for name in plan.names)
    probes = (
        _probe(probe, other_folder(f"probes[{row}].run")) for row, probe in enumerate(file.probes)
    )
    environment = (
        (name, _in_folder(value, other_folder(f"client_environment.{name}")))
        for name, value in file.client_environment.items()
    )
    return Programs(tuple(specs), tuple(probes), folder, tuple(environment))


def with_programs(datacenter: Datacenter, found: Programs) -> Datacenter:
    """Return ``datacenter`` with its programs, which take the services that depend on probes."""
    names = {probe.name for probe in found.probes}
    theirs = probed(datacenter.services, names)
    notes = (
        f"services: {each.name} depends on probes, so it is measured only in experiments that run "
        "programs"
        for each in theirs
    )
    return replace(
        datacenter,
        programs=replace(found, services=theirs),
        services=tuple(each for each in datacenter.services if each not in theirs),
        clients=tuple(each for each in datacenter.clients if each.vm not in names),
        notes=(*datacenter.notes, *notes),
    )


def _program(vm: str, entry: Program, shutdown_s: float, folder: str) -> ProgramSpec:
    return ProgramSpec(
        vm=vm,
        run=tuple(entry.run),
        ready=None if entry.ready is None else _ready(entry.ready),
        restart=Restart(entry.restart),
        restart_delay_s=entry.restart_delay,
        root=entry.root,
        intercept_syncs=entry.intercept_syncs,
        stop_timeout_s=shutdown_s if entry.stop_timeout is None else entry.stop_timeout,
        environment=tuple(entry.environment.items()),
        files=tuple(entry.files.items()),
        folder=folder,
    )


def _ready(entry: Ready) -> Contact:
    tcp = f"${{ADDRESS}}:{entry.tcp}" if entry.tcp else ""
    return Contact(tuple(entry.run or ()), tcp, entry.http or "")


def _probe(entry: Probe, folder: str) -> ProbeSpec:
    """Return a probe. All probes share one machine, so another ``folder`` goes into the command."""
    command = list(entry.run or ())
    is_relative = bool(command) and "/" in command[0] and not command[0].startswith(("/", "${"))
    if folder and is_relative:
        command[0] = f"${{FOLDER}}/{command[0]}"
    run = tuple(_in_folder(word, folder) for word in command)
    contact = Contact(run, entry.tcp or "", entry.http or "")
    return ProbeSpec(entry.name, contact, entry.every, entry.timeout)


def _in_folder(text: str, folder: str) -> str:
    return words.with_value(text, "FOLDER", folder) if folder else text
