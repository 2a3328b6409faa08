"""Values of hosts, VMs and arrays in a resolved datacenter that don't follow its platform.

A change of the platform keeps these, and a file that describes a state has to write them. A value
is *chosen* if the file had its key, or if the platform would have supplied another: an operator may
have changed it since, or an earlier version had another default.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from cluster.files.datacenter.expansion.platform_expansion import guest_fault_response
from fusion.availability.guest_clusters.spec import DEMO_TAKEOVER_S, GuestClusterSpec
from fusion.hosts.memory.profiles import PROFILES
from fusion.settings.guest_defaults import DEFAULT_PROFILE, guest_defaults
from fusion.settings.platforms import ARRAY_BOOT_KEY, ARRAY_TAKEOVER_KEY, default_s
from fusion.spec import ArraySpec, Datacenter, HostSpec, VmSpec


class ChosenValues:
    """Returns the chosen values of each part of ``site``, by their keys in its entry of a file."""

    def __init__(self, site: Datacenter) -> None:
        self._platform = site.platform
        self._written = frozenset(site.written_keys)
        self._guest = guest_defaults(site.platform)
        self._container = guest_defaults(site.platform, container=True)
        self.with_programs = {it.vm for it in site.programs.vms} if site.programs else set()

    def of_host(self, host: HostSpec) -> dict[str, Any]:
        usual_s = default_s(self._platform, "hosts.boot")
        return self._chosen(f"hosts.{host.name}", {"boot": (host.boot_s, usual_s)})

    def of_array(self, array: ArraySpec) -> dict[str, Any]:
        values = {"boot": (array.boot_s, default_s(self._platform, ARRAY_BOOT_KEY))}
        if array.standby:
            values["takeover"] = array.takeover_s, default_s(self._platform, ARRAY_TAKEOVER_KEY)
        found = self._chosen(f"storage.arrays.{array.name}", values)
        if array.boot_s and array.boots_after_crash:  # which no default does
            found["boot"] = array.boot_s
        return found

    def of_guest_cluster(self, cluster: GuestClusterSpec) -> dict[str, Any]:
        usual_s = default_s(self._platform, "guest_clusters.takeover", DEMO_TAKEOVER_S)
        values = {"takeover": (cluster.takeover_s, usual_s)}
        return self._chosen(f"guest_clusters.{cluster.name}", values)

    def of_vm(self, vm: VmSpec) -> dict[str, Any]:
        usual, place = self._container if vm.container else self._guest, f"vms.{vm.name}"
        timeout_s = 0.0 if vm.name in self.with_programs else usual.disk_timeout_s
        values = {
            "boot": (vm.boot_s, usual.boot_s),
            "shutdown": (vm.shutdown_s, usual.shutdown_s),
            "disk_timeout": (vm.disk_timeout_s or "never", timeout_s or "never"),
            "on_guest_fault": (vm.on_guest_fault, guest_fault_response(self._platform)),
        }
        return self._chosen(place, values) | self._of_memory(vm, place)

    def _of_memory(self, vm: VmSpec, place: str) -> dict[str, Any]:
        memory, size_bytes = vm.memory, vm.memory_bytes
        found = self._chosen(place, {"memory_profile": (memory.profile, DEFAULT_PROFILE)})
        if not memory.has_memory_used:  # its profile decides, also where a platform would not
            return {"memory_profile": memory.profile} if self._guest.used_share else found
        raw = PROFILES[memory.profile].of(size_bytes) if memory.profile in PROFILES else None
        usual = raw and self._guest.with_use(raw, size_bytes, has_profile=bool(found))
        usual_bytes = usual.used_bytes(size_bytes) if usual and usual.has_memory_used else None
        values = {"memory_used": (memory.used_bytes(size_bytes), usual_bytes)}
        return found | self._chosen(place, values)

    def _chosen(self, place: str, values: Mapping[str, tuple[Any, Any]]) -> dict[str, Any]:
        """Return the chosen ones of ``values``, each of which comes with its default."""
        return {
            key: value
            for key, (value, usual) in values.items()
            if value != usual or f"{place}.{key}" in self._written
        }
