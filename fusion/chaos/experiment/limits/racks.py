"""Storage arrays, which aren't assigned to a rack."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.units import format_duration

_MIRRORED = (
    " For an array mirrored between rooms, set standby: true; see 'fusion docs "
    "array-pairs#stretched-clusters'."
)


def unaffected_arrays(question: Question) -> Iterator[str]:
    """Yield a remark if a rack fails without an array, which a real room may well contain."""
    if not (question.limits_downtime or question.limits_data_loss):
        return
    faults, datastores, site = question.faults, question.datastores, question.site
    used = (each for each in site.arrays if any(it.name in datastores for it in each.datastores))
    arrays = [each for each in used if not each.on_hosts]
    loss = next((it for it in faults if it.targets.rack and it.kind.spec.keeps_hosts_off), None)
    roles = (PartyRole.ARRAY, PartyRole.ARRAY_NODE)
    targets_arrays = any(each.kind.spec.targets_only(*roles) for each in faults)
    if loss is None or not arrays or targets_arrays:
        return
    kind, target, more = FaultKind.ARRAY_CRASH, arrays[0].name, _MIRRORED
    if arrays[0].standby:
        kind, target = FaultKind.ARRAY_NODE_CRASH, arrays[0].nodes[0]
        more = f" Its other node is {arrays[0].nodes[1]}."
    lasts = "" if loss.to_the_end else f", lasts: {format_duration(loss.lasts_s)}"
    yield (
        f"Storage arrays aren't assigned to racks, so all stayed up. If {target} is in "
        f"{loss.targets.rack}, add the fault {{kind: {kind}, at: "
        f"{format_duration(loss.at_s)}{lasts}, targets: {target}}}.{more}"
    )
