"""Expansion of the plan by which VMs hibernate and wake."""

from __future__ import annotations

from cluster.files.datacenter.schema.hibernation_schema import Hibernation
from fusion.settings.hibernation import HibernationPlan, WakeOnRequest


def hibernation_plan(entry: Hibernation) -> HibernationPlan:
    return HibernationPlan(
        at=entry.at,
        wake_at=entry.wake_at,
        idle_s=entry.idle,
        idle_percent=entry.idle_load,
        wake_on_request=WakeOnRequest(entry.wake_on_request),
    )
