"""Verdict of ``study --must-fit``, which turns an answer into an exit code."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from cluster.cli.terminal.text import paragraph
from fusion.base.names import format_names
from fusion.base.shared_reasons import SharedReason
from fusion.studies.loss_results import Lack
from fusion.units import format_count

if TYPE_CHECKING:
    from cluster.studies.answers import Answers
    from fusion.studies.relocation.result import Relocation
    from fusion.studies.tolerance import Obstacle

_MOST_NAMES = 3


def misfits_after_losses(found: Answers) -> Iterator[str]:
    """Yield the reasons why not all VMs fit after each loss."""
    yield from _without_host(found.without_room, "even without a failure")
    losses_by_harm: dict[str, dict[str, None]] = {}
    for what, obstacles in found.obstacles.items():
        for obstacle in obstacles:
            losses_by_harm.setdefault(_harm(obstacle), {})[what] = None
    if found.doubted:
        harm = "actual memory usage exceeds host capacity"
        losses_by_harm[harm] = dict.fromkeys(found.doubted)
    for harm, losses in losses_by_harm.items():
        yield f"{harm} after the loss of {format_names([*losses], _MOST_NAMES)}"


def _harm(obstacle: Obstacle) -> str:
    if obstacle.vms:
        return "VMs cannot run"
    if obstacle.lack is Lack.POOL:
        return f"pool {obstacle.part} doesn't have enough space for its data"
    return "hosts run short of CPU" if obstacle.lack is Lack.CPU else "memory is over capacity"


def misfits_after_move(found: Relocation, tolerated: int | None) -> Iterator[str]:
    """Yield the reasons why not all VMs fit on another platform."""
    yield from _without_host(found.without_room, "even without the move")
    yield from _without_host(found.left_out, "on the new platform")
    if tolerated and found.fits and not found.survives:
        yield "not all VMs fit if a host dies"


def verdict_text(
    misfits: Sequence[str], *, with_losses: bool = True, needs_operator: bool = False
) -> Iterator[str]:
    yield ""
    condition = ", once those without HA are started manually" if needs_operator else ""
    unjudged = "" if with_losses else "; add --tolerated-hosts 1 to check for a dead host as well"
    label = "fail: " if misfits else "pass: "
    yield from paragraph(
        "; ".join(misfits) or f"all VMs can run{condition}{unjudged}", label, indent=2
    )


def verdict_document(misfits: Sequence[str]) -> dict[str, object]:
    return {"must_fit": {"verdict": "fail" if misfits else "pass", "reasons": list(misfits)}}


def _without_host(reasons: Sequence[SharedReason], when: str) -> Iterator[str]:
    if vms := sum(len(each.vms) for each in reasons):
        yield f"there is no room for {format_count(vms, 'VM')} {when}"
