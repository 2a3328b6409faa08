"""Files of a machine: those of the real one, with some replaced."""

from __future__ import annotations

import os
from contextlib import suppress

from cluster.programs import kernel
from cluster.programs.init import DATA

TYPE_CHECKING = False

if TYPE_CHECKING:
    from cluster.programs.messages import MachineSettings, VmSettings

_PLAIN = kernel.NO_SETUID | kernel.NO_DEVICES


def mount_all(settings: MachineSettings) -> None:
    """Mount the files of a machine in its new mount namespace. Raises ``OSError``."""
    kernel.mount("none", "/", "", kernel.RECURSIVE | kernel.SLAVE)
    kernel.mount("proc", "/proc", "proc", _PLAIN | kernel.NO_EXECUTION)
    for source, target in settings["files"]:
        kernel.mount(source, target, "", kernel.BIND)
    for folder in settings["empty"]:
        kernel.mount("tmpfs", folder, "tmpfs", _PLAIN)
    if settings["vm"] is not None:
        _enter_own_root(settings["vm"])


def _enter_own_root(vm: VmSettings) -> None:
    """Replace the root folder, since a user cannot add ``DATA`` to the real one."""
    root = vm["mount_point"]
    kernel.mount("tmpfs", root, "tmpfs", _PLAIN, "mode=755")
    kernel.mount("none", root, "", kernel.UNBINDABLE)  # or it would appear within itself
    for entry in os.scandir("/"):
        if entry.path in ("/run", DATA):
            continue
        if entry.is_symlink():
            os.symlink(os.readlink(entry), root + entry.path)
        else:
            with suppress(PermissionError, FileNotFoundError):
                _bind(entry.path, root + entry.path)
    os.mkdir(f"{root}/run")
    kernel.mount("tmpfs", f"{root}/run", "tmpfs", _PLAIN, "mode=755")
    for folder in vm["kept"]:
        _bind(folder, root + folder)
    _bind(vm["data"], root + DATA)
    _mount_sys(root)
    os.chdir(root)
    kernel.mount(".", "/", "", kernel.MOVE)
    os.chroot(".")


def _mount_sys(root: str) -> None:
    """Show the network cards of the VM: a sysfs has those of the namespace that mounts it."""
    flags = _PLAIN | kernel.NO_EXECUTION | kernel.READ_ONLY
    with suppress(FileNotFoundError):
        try:
            kernel.mount("sysfs", f"{root}/sys", "sysfs", flags)
        except PermissionError:  # a container masks parts of it; at least hide the real cards
            kernel.mount("tmpfs", f"{root}/sys/class/net", "tmpfs", flags)
        else:  # runtimes read their limits there
            cgroups = "/sys/fs/cgroup"
            kernel.mount(cgroups, root + cgroups, "", kernel.BIND | kernel.RECURSIVE)


def _bind(source: str, target: str) -> None:
    if os.path.isdir(source):
        os.makedirs(target, exist_ok=True)
    else:
        os.close(os.open(target, os.O_CREAT))
    kernel.mount(source, target, "", kernel.BIND | kernel.RECURSIVE)
