"""Amounts that VMs take from their hosts.

A host can take a VM, or several, only if it has each of these amounts left for them. Placement, the
reasons why it fails, and studies of capacity read them from here.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from operator import attrgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from fusion.policy.costs import ROUNDING_MHZ
from fusion.policy.memory_settings import memory_limit_share, memory_setting
from fusion.policy.vcpu_limits import ROUNDING_VCPUS
from fusion.spec import ClusterSpec, HostSpec
from fusion.units import distinct_sizes, format_count, format_mhz, format_size

if TYPE_CHECKING:
    from fusion.policy.snapshot import HostsSnapshot, PlacementRequest


class Amount(NamedTuple):
    """Amount that a VM takes from its host, as a part of a ``resource``.

    ``need`` returns the need of a VM, and ``left`` what hosts ``[H]`` have left, ``None`` if as
    much as needed. The clauses are about several hosts, and about one; ``shown`` formats what is
    left and what is needed for them. ``worded`` names a quantity of it, and ``remedy`` the
    setting with which more VMs fit.
    """

    name: str
    resource: str
    need: Callable[[PlacementRequest], Any]
    left: Callable[[HostsSnapshot], Any]
    of_many: str
    of_one: str
    shown: Callable[[float, float], tuple[str, str]]
    worded: Callable[[float], str]
    remedy: str
    rounding: float = 0.0

    def compared(self, clause: str, left: float, need: float) -> str:
        """Return ``clause`` with what is left and what is needed."""
        return clause.format(*self.shown(max(left, 0), need))

    def setting(self, request: PlacementRequest) -> str:
        """Return the end of a refusal, which names the setting that decides on this amount."""
        if self.name != "memory":
            return ""
        counts_used = request.configured_bytes > 0
        return f"; {memory_setting(request.memory_limit_share, counts_used=counts_used)}"

    def remedy_on(self, host: HostSpec, cluster: ClusterSpec) -> str:
        """Return the change of a setting with which more VMs fit on ``host``."""
        if self.name != "memory":
            return self.remedy
        limit = "limits.memory or " if memory_limit_share(host, cluster) < 1 else ""
        # A cluster that states a ratio loses its platform's way of counting.
        counts = " (with counts: used)" if cluster.counts_used_memory else ""
        return f"raise {limit}the memory_overcommit ratio{counts}"


def _numbers(left: float, need: float) -> tuple[str, str]:
    return f"{left:g}", f"{need:g}"


AMOUNTS = (
    Amount(
        "memory",
        "memory",
        attrgetter("memory_bytes"),
        attrgetter("memory_free_bytes"),
        "at most {} free, {} needed",
        "has {} of memory left, but the VM needs {}",
        distinct_sizes,
        lambda size: f"{format_size(size)} of memory",
        "raise the memory_overcommit ratio",
    ),
    Amount(
        "free SR-IOV functions",
        "SR-IOV functions",
        attrgetter("functions"),
        attrgetter("functions_free"),
        "at most {}, {} needed",
        "has {} free SR-IOV functions, but the VM needs {}",
        _numbers,
        lambda count: format_count(round(count), "SR-IOV function"),
        "use fewer sr-iov NICs",
    ),
    Amount(
        "a free GPU",
        "GPUs",
        attrgetter("gpus"),
        attrgetter("gpus_free"),
        "all in use, {1} needed",
        "has no free GPU",
        _numbers,
        lambda count: format_count(round(count), "GPU"),
        "add gpus to the hosts",
    ),
    Amount(
        "unreserved memory",
        "memory",
        attrgetter("memory_reserved_bytes"),
        attrgetter("memory_unreserved_bytes"),
        "at most {}, {} needed",
        "has {} of unreserved memory, but the VM reserves {}",
        distinct_sizes,
        lambda size: f"{format_size(size)} of unreserved memory",
        "lower memory_reservation",
    ),
    Amount(
        "room under the vCPUs-per-core limit",
        "vCPUs per core",
        attrgetter("vcpus_in_all"),
        attrgetter("vcpus_free"),
        "at most {}, {} needed",
        "can take {} more vCPUs, but the VM has {}",
        _numbers,
        lambda count: format_count(math.ceil(round(count, 6)), "vCPU"),
        "raise vcpus_per_core",
        ROUNDING_VCPUS,
    ),
    Amount(
        "unreserved CPU",
        "processors",
        attrgetter("reservation_mhz"),
        attrgetter("cpu_unreserved_mhz"),
        "at most {} MHz, {} MHz needed",
        "has {} MHz unreserved, but the VM reserves {} MHz",
        _numbers,
        lambda mhz: f"{format_mhz(mhz)} of unreserved CPU",
        "lower cpu.reservation",
        ROUNDING_MHZ,
    ),
)
