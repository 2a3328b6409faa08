"""Refusal of ``boot_needs`` that could never be met, and of times of starts without an effect."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.vms.program_check import check_no_program
from fusion.errors import InvalidInput
from fusion.programs.data import NotWithProgram
from fusion.spec import VmSpec
from fusion.vms.boot_needs import vms_of_need


def check_needs(core: Core, spec: VmSpec, vm: Vm | None = None) -> None:
    """Raise ``FusionError`` unless ``vm``, or a new VM, can have the needs of ``spec``."""
    # Taking the needs away leaves the timeout, so only a new value has to have an effect.
    has_new_timeout = vm is None or spec.boot_needs_timeout_s != vm.spec.boot_needs_timeout_s
    if spec.boot_needs_timeout_s and has_new_timeout and not spec.boot_needs:
        raise InvalidInput("boot_needs_timeout: has no effect without boot_needs")
    has_new_delay = vm is None or spec.autostart_delay_s != vm.spec.autostart_delay_s
    if spec.autostart_delay_s and has_new_delay and not spec.autostart:
        raise InvalidInput("autostart_delay: has no effect without autostart")
    if vm is not None and spec.boot_needs == vm.spec.boot_needs:
        return
    if vm is not None and spec.boot_needs:
        check_no_program(core, vm, NotWithProgram.BOOT_NEEDS)
    for need in spec.boot_needs:
        if not set(vms_of_need(need, core.inventory.catalog.by_name)) - {spec.name}:
            raise InvalidInput(
                f"boot_needs: {need!r} doesn't match any other VM; see 'fusion vm list'"
            )
