"""Faults that this machine cannot apply to the packets of programs, which are refused."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Collection, Iterable
from functools import cache

from cluster.programs.network.queues import queue_commands
from cluster.programs.network.rules import copy_rules
from cluster.programs.tool_paths import find_tool
from cluster.runtime.children import python_command
from fusion.chaos.faults.parameters import PLANES, LinkImpairment, Parameters
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.lanes import SERVICE
from fusion.errors import Refused
from fusion.networks.gateway import GATEWAY
from fusion.networks.shaping.settings import NO_LIMIT
from fusion.spec import Datacenter, PresentDatacenter

_OTHER_PLANES = ", ".join(plane for plane in PLANES if plane != SERVICE)


def check_fault(datacenter: PresentDatacenter, fault: Fault) -> None:
    """Raise ``Refused`` if the programs of ``datacenter``, which run, would not get ``fault``."""
    if isinstance(fault.parameters, LinkImpairment):
        check_links(datacenter, fault.kind, fault.targets, fault.parameters.peers, fault.parameters)


def check_links(
    datacenter: Datacenter,
    what: str,
    targets: Iterable[str],
    peers: Iterable[str],
    effect: Parameters,
) -> None:
    """Raise ``Refused`` as ``check_fault`` does, for a fault between any of these parties."""
    ends: Collection[str] = {GATEWAY, *(host.name for host in datacenter.all_hosts)}
    here, there = ({name for name in names if name in ends} for names in (targets, peers))
    if here and there and len(here | there) > 1:
        check_effect(what, effect)


def check_effect(what: str, effect: Parameters) -> None:
    """Raise ``Refused`` unless the kernel has the means for ``effect`` on the service plane."""
    if not isinstance(effect, LinkImpairment) or SERVICE not in effect.planes:
        return
    if (effect.latency_s or effect.jitter_s) and not has_netem():
        raise Refused(
            f"{what}: this kernel has no netem, so it can't delay real programs' packets; load "
            f"the sch_netem module, or limit the fault to other planes ({_OTHER_PLANES})"
        )
    if effect.duplication and not _works("nft", "-f", "-", text=copy_rules(["lo"])):
        raise Refused(
            f"{what}: this kernel can't duplicate real programs' packets; use Linux 5.16 or "
            f"later, or limit the fault to other planes ({_OTHER_PLANES})"
        )


def has_netem() -> bool:
    """Return whether the kernel can delay packets."""
    return _works("tc", "-batch", "-", text=queue_commands("lo", NO_LIMIT, [(0.001, 0.001)]))


@cache
def _works(tool: str, *arguments: str, text: str) -> bool:
    command = python_command("cluster.programs.trial", find_tool(tool) or tool)
    command += arguments
    trial = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    return trial.returncode == os.EX_OK
