"""Marks across all panels of a dashboard: faults, their effects, and time that does not pass."""

from __future__ import annotations

from cluster.telemetry.observe.dashboard import Annotation
from cluster.telemetry.observe.panels import Colour
from cluster.telemetry.observe.queries import HERE, relabelled
from fusion.base.time_status import BEHIND_BELOW

_SPEED = f"fusion_time_speed{{{HERE}}}"
#: Longest absence of the VRM after which its restarts and migrations still get marks.
_LONGEST_ABSENCE = "7d"
_FAULT = "kind, target, peers"


def _changed(instants: str, by: str) -> str:
    """Return 1 at the step at which one of ``instants`` appears or changes."""
    now = f"max by ({by}) ({instants})"
    before = f"max by ({by}) (last_over_time({instants}[$__rate_interval] offset $__interval))"
    return f"0 * ({now} unless {now} == {before}) + 1"


def _since_last_step(instants: str, by: str) -> str:
    """Return the ``instants`` of the VRM that have passed since the last step that it answered."""
    clock = f"fusion_vrm_clock_seconds{{{HERE}}}"
    earlier = f"last_over_time({clock}[{_LONGEST_ABSENCE}] offset $__interval)"
    before = f"scalar(max({clock} offset $__interval) or max({earlier}))"
    return f"max by ({by}) ({instants}) > {before}"


#: The speed of time where it is too low, with the reason in the label ``time``.
HELD_TIME = (
    relabelled(f"{_SPEED} == 0", "time", "paused")
    + " or ignoring (time) "
    + relabelled(f"{_SPEED} < {BEHIND_BELOW} * fusion_time_speed_limit{{{HERE}}}", "time", "slow")
)

#: Faults that last, and those that have begun and ended since the last step.
_FAULTS = (
    f"max by ({_FAULT}) (fusion_fault_active{{{HERE}}}) > 0"
    f" or {_changed(f'fusion_fault_began_seconds{{{HERE}}}', _FAULT)}"
)

#: Those of every dashboard.
FAULTS = (
    Annotation(
        "Experiment",
        f'fusion_experiment_running{{{HERE}, experiment!~".* by hand"}} > 0',
        Colour.IDLE,
        "{{experiment}} is running",
    ),
    Annotation(
        "Fault",
        # A label that is missing would be written as its name.
        f'label_join({_FAULTS}, "targets", " ", "target", "peers")',
        Colour.BUSY,
        "{{kind}}: {{targets}}",
        is_on=True,
    ),
    Annotation(
        "Host failure",
        f'max by (host) (fusion_vrm_host_state{{{HERE}, state=~"disconnected|isolated|faulty"}})',
        Colour.BAD,
        "{{host}} is not responding, cut off or dead",
    ),
    Annotation(
        "VRM restarted",
        _changed(f"fusion_vrm_started_seconds{{{HERE}}}", "datacenter")
        + f" and on () fusion_vrm_generation{{{HERE}}} > 1"
        + f" unless on () fusion_vrm_node_role{{{HERE}}}",
        Colour.WARN,
        "the VRM restarted",
    ),
    Annotation(
        "Takeover",
        _changed(f"fusion_node_last_takeover_seconds{{{HERE}}}", "pair"),
        Colour.WARN,
        "the {{pair}} standby took over",
    ),
    Annotation("Time", f"0 * max by (time) ({HELD_TIME}) + 1", Colour.TIME, "time is {{time}}"),
)


def restarts(selector: str) -> Annotation:
    """Return the marks of restarts of the selected VMs by high availability."""
    return Annotation(
        "VM restarted",
        _since_last_step(f"fusion_vrm_vm_restarted_seconds{{{selector}}}", "vm_name, host"),
        Colour.GOOD,
        "{{vm_name}} restarted on {{host}}",
    )


def migrations(*selectors: str) -> Annotation:
    """Return the marks of migrations that match any of ``selectors``, also between scrapes."""
    by = "vm_name, source, destination"
    moving = " or ".join(f"fusion_vrm_migration_round{{{each}}}" for each in selectors)
    moved = " or ".join(
        f'fusion_vrm_migration_ended_seconds{{{each}, outcome="moved"}}' for each in selectors
    )
    return Annotation(
        "Migration",
        f"count by ({by}) ({moving} or {_since_last_step(moved, by)})",
        Colour.PLAIN,
        "{{vm_name}} is migrating from {{source}} to {{destination}}",
    )
