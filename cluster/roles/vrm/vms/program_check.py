"""Refusal of operations that the folder of a real program cannot follow."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.runtime.program_data import ProgramData
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import InvalidInput, Refused
from fusion.programs.data import NotWithProgram, format_invalid_guest_name
from fusion.storage.attached_volumes import is_first


def follow_programs(core: Core, data: ProgramData) -> None:
    """Let the folders of real programs follow their volumes, and refuse what they cannot."""
    core.program_data = data
    core.hooks.check_member.follow(lambda vm: check_no_program(core, vm, NotWithProgram.SHARE))
    core.hooks.check_startable.follow(lambda vm: _check_settings(core, vm))


def _check_settings(core: Core, vm: Vm) -> None:
    """A clone gets the program of its source, and can get other settings."""
    if vm.spec.disk_timeout_s:
        check_no_program(core, vm, NotWithProgram.DISK_TIMEOUT)
    if vm.spec.boot_needs:
        check_no_program(core, vm, NotWithProgram.BOOT_NEEDS)


def check_no_program(core: Core, vm: Vm, operation: NotWithProgram) -> None:
    """Raise ``Refused`` if ``vm`` has a real program."""
    if core.program_data.has_program(vm.number, vm.name):
        raise Refused(blocked_by(ObstacleKind.SETTING, operation.about(vm.title)))


def check_clone_name(core: Core, source: Vm, name: str) -> None:
    """Raise ``InvalidInput`` if a clone would get a program and cannot give it a host name."""
    if not name.isascii() and core.program_data.has_program(source.number, source.name):
        raise InvalidInput(f"name: {format_invalid_guest_name(name)}")


def check_no_data(core: Core, vm: Vm | None, index: int, operation: NotWithProgram) -> None:
    """Raise ``Refused`` if the folder of a real program belongs to a volume of ``vm``."""
    if vm is not None and is_first(vm.spec, index):
        check_no_program(core, vm, operation)
