"""Mistakes of operators at the ports of single VMs, which faults cause and undo."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.networks.ports import Ports
from cluster.roles.vrm.tasks.events import Severity
from fusion.chaos.faults.ports import PortMistake

#: Kind of their rows in the table of changes.
KIND = "port-mistake"


class PortMistakes:
    """Mistakes by name of the VM, over the settings that its ports keep.

    They are durable, so that hosts get the right settings again whatever happens to the VRM.
    """

    def __init__(self, core: Core, ports: Ports) -> None:
        self._core = core
        self._ports = ports
        rows = core.store.read("SELECT name, object FROM network_changes WHERE kind = ?", (KIND,))
        ports.mistakes = {vm: PortMistake(**json.loads(written)) for vm, written in rows}

    @property
    def by_vm(self) -> Mapping[str, PortMistake]:
        return self._ports.mistakes

    def affects(self, vm: str) -> bool:
        """Return whether there is a VM of that name with a mistake that its host has received."""
        found = self._core.inventory.vm_named(vm)
        return vm in self.by_vm and found is not None and not self._ports.is_unsent(found)

    def replace(self, mistakes: Mapping[str, PortMistake]) -> None:
        """Replace all mistakes. Hosts of the VMs concerned get their ports again."""
        before = self.by_vm
        changed = [vm for vm in {**before, **mistakes} if before.get(vm) != mistakes.get(vm)]
        if not changed:
            return
        store, inventory = self._core.store, self._core.inventory
        vms = [vm for name in changed if (vm := inventory.vm_named(name)) is not None]
        with store.transaction():
            for name in changed:
                store.write("DELETE FROM network_changes WHERE kind = ? AND name = ?", (KIND, name))
                if name in mistakes:
                    written = json.dumps(asdict(mistakes[name])).encode()
                    row = (KIND, name, 0, written)
                    store.write("INSERT INTO network_changes VALUES (?, ?, ?, ?)", row)
            self._ports.mistakes = dict(mistakes)
            self._ports.send_again(vms)
        for vm in vms:
            mistake = mistakes.get(vm.name)
            how = "back to normal" if mistake is None else f"{mistake} by mistake"
            text = f"the ports of VM {vm.title} are {how}"
            self._core.events.emit_about(vm, Severity.INFO, "network.port", text)
