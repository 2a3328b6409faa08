"""Imitation of macOS: with this folder on PYTHONPATH, Python on Linux lacks what it lacks there.

Only the package ``cluster`` sees the other name of the system, and no /proc. Libraries still see
Linux. Neither the file system nor the dangers of forks are imitated, so any fork is refused.
"""

import builtins
import errno
import io
import os
import resource
import select
import socket
import sys
from types import ModuleType

#: With this variable, Ray is missing, as it is on Intel Macs.
WITHOUT_RAY = "FUSION_TEST_WITHOUT_RAY"

#: The most open files that macOS grants, although it reports no limit.
OPEN_MAX = 10240

MISSING = (
    (os, "sched_getaffinity sched_setaffinity sched_getscheduler pidfd_open memfd_create pipe2"),
    (os, "unshare setns eventfd posix_fadvise posix_fallocate fdatasync"),
    (socket, "TCP_USER_TIMEOUT TCP_INFO TCP_KEEPIDLE SO_PEERCRED"),
    (select, "epoll"),
)


def module_of(frame):
    return frame.f_globals.get("__package__") or frame.f_globals.get("__name__", "")


def is_ours(frame):
    """Return whether our code has made a call, directly or through the modules for paths."""
    while frame and module_of(frame).partition(".")[0] in ("pathlib", "os", "genericpath"):
        frame = frame.f_back
    return bool(frame) and module_of(frame).partition(".")[0] == "cluster"


class System(ModuleType):
    def __new__(cls, *arguments):
        """Python makes each module with the class of ``sys``; they are to stay plain ones."""
        return ModuleType(*arguments)

    def __getattr__(self, name):
        """Without this method, Python optimises ``sys.platform`` to skip the property below."""
        raise AttributeError(f"module 'sys' has no attribute {name!r}")

    @property
    def platform(self):
        return "darwin" if module_of(sys._getframe(1)).startswith("cluster") else "linux"


def without_proc(function):
    def call(*arguments, **options):
        path = arguments[0] if arguments else None
        is_in_proc = isinstance(path, str | os.PathLike) and f"{path}/".startswith("/proc/")
        if is_in_proc and is_ours(sys._getframe(1)):
            raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(path))
        return function(*arguments, **options)

    for abilities in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
        if function in abilities:
            abilities.add(call)
    return call


def refuse_fork():
    raise AssertionError("a fork without exec is unsafe on macOS")


def getrlimit(kind, real=resource.getrlimit):
    soft, hard = real(kind)
    return soft, resource.RLIM_INFINITY if kind == resource.RLIMIT_NOFILE else hard


def setrlimit(kind, limits, real=resource.setrlimit, real_limits=resource.getrlimit):
    """Refuse unlimited files, as setrlimit(2) says, and limits of memory, as Apple silicon does."""
    is_of_files = kind == resource.RLIMIT_NOFILE
    is_of_memory = kind in (resource.RLIMIT_DATA, resource.RLIMIT_AS)
    if is_of_memory or (is_of_files and not 0 <= limits[0] <= OPEN_MAX):
        raise ValueError("current limit exceeds maximum limit")
    _, hard = real_limits(kind)
    real(kind, (min(limits[0], hard), hard) if is_of_files else limits)


for owner, names in MISSING:
    for name in names.split():
        if hasattr(owner, name):
            delattr(owner, name)
    owner.__all__ = [name for name in getattr(owner, "__all__", dir(owner)) if hasattr(owner, name)]
for name in ("stat", "lstat", "listdir", "scandir", "readlink", "open"):
    setattr(os, name, without_proc(getattr(os, name)))
builtins.open = io.open = without_proc(io.open)
os.process_cpu_count = os.cpu_count  # as wherever sched_getaffinity is missing
os.fork = refuse_fork
resource.getrlimit = getrlimit
resource.setrlimit = setrlimit
sys.__class__ = System
if os.environ.get(WITHOUT_RAY):
    sys.modules["ray"] = None
