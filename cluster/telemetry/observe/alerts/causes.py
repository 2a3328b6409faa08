"""The list of symptom alerts, and the templates by which a symptom names its cause."""

from __future__ import annotations

from enum import StrEnum

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity

#: Alert of all alarms that have no rule of their own.
GENERIC_ALERT = "FusionAlarm"

#: Alerts about the effects of a failure. All other alerts name the part that has failed.
SYMPTOMS = (
    *("FusionServiceDown", "FusionServiceBudgetBurn", "FusionProbeFailing"),
    *("FusionVmDown", "FusionVmRestarted", "FusionVmUnprotected"),
    *("FusionClientsUnanswered", "FusionClientsNeverAnswered"),
    *("FusionClientsFailing", "FusionClientsSlow"),
    *("FusionGuestClusterDown", "FusionGuestClusterNoWrites"),
    *("FusionVolumesUnserved", "FusionPoolDegraded"),
    *("FusionHostLossNotTolerated", "FusionClusterUnbalanced", "FusionNetworkOutdated"),
    "FusionHibernationPlanLate",
)

#: Pattern of those alarms without a rule of their own that are symptoms too.
SYMPTOM_ALARMS = (
    "service.degraded|guest-cluster.no-standby|cluster.reserve|vm.copy-failed|drs.failing"
)

#: Alerts about parts that can delay or drop the requests to a VM.
_DISTURBING = (
    *("FusionArrayUnreachable", "FusionHostStorageLost", "FusionDatastoreFull"),
    *("FusionStorageSlow", "FusionArrayOverloaded", "FusionCpuContention", "FusionHostSwapping"),
    *("FusionUplinkFull", "FusionUplinkDown", "FusionDom0Full", "FusionHeartbeatLate"),
)

#: Recorded series with the ``trigger`` of each service or VM that was recently down.
RECENT_TRIGGER = "outage:fusion_recent_trigger:seconds"

_UNKNOWN = "unknown"


class Role(StrEnum):
    """Part that an alert plays in a failure, in the order in which alerts are listed."""

    CAUSE = "cause"
    SYMPTOM = "symptom"
    NOTICE = "notice"  # all alerts of severity info


def role_of(alert: Alert) -> str:
    """Return a template for the role of ``alert``."""
    if alert.severity is AlertSeverity.INFO:
        return Role.NOTICE.value
    if alert.name == GENERIC_ALERT:
        is_symptom = f'match "^({SYMPTOM_ALARMS})$" $labels.alarm'
        return (
            "{{ if " + is_symptom + " }}" + Role.SYMPTOM + "{{ else }}" + Role.CAUSE + "{{ end }}"
        )
    return (Role.SYMPTOM if alert.name in SYMPTOMS else Role.CAUSE).value


def queried(query: str, *labels: str) -> str:
    """Return a template pipeline for the result of ``query``.

    Each ``%q`` in it stands for the quoted value of one of the alert's ``labels``.
    """
    values = "".join(f" $labels.{label}" for label in labels)
    return f"printf `{query}`{values} | query"


def outage_cause(kind: str, label: str, matcher: str) -> str:
    """Return a template for the wait that began the recent outage of a service or a VM.

    ``kind`` is "service" or "vm", and the alert's ``label`` has its name.
    """
    otherwise = possible_causes(label, matcher) if kind == "vm" else _UNKNOWN
    recent = queried(f'{RECENT_TRIGGER}{{{matcher},kind="{kind}",name=%q}}', label)
    return "{{ range " + recent + " }}{{ .Labels.trigger }}{{ else }}" + otherwise + "{{ end }}"


def missing_hosts(matcher: str) -> str:
    """Return a template for the hosts that a pool or a local datastore lacks."""
    missing = queried(f"fusion_datastore_missing_host{{{matcher},datastore=%q}}", "datastore")
    return _listed(missing, "missing host ", "{{ $it.Labels.host }}")


def possible_causes(label: str, matcher: str) -> str:
    """Return a template for the alerts of the host of a VM, and for those of whole arrays."""
    firing = f'ALERTS{{{matcher},alertstate="firing",alertname=~"{"|".join(_DISTURBING)}"'
    on_its_host = f"{firing}}} and on (host) fusion_vm_state{{{matcher},vm_name=%q}}"
    found = queried(f'{on_its_host} or {firing},host=""}}', label)
    part = "{{ or $it.Labels.host $it.Labels.datastore $it.Labels.array }}"
    item = part + " ({{ $it.Labels.alertname }})"
    return _listed(found, "possibly ", item)


def link_faults(matcher: str) -> str:
    """Return a template for the injected link faults. No metric shows a broken migration plane."""
    active = queried(f'fusion_fault_active{{{matcher},part="link"}} == 1')
    return _listed(active, "possibly ", "{{ $it.Labels.kind }} on {{ $it.Labels.target }}")


def _listed(pipeline: str, opening: str, item: str) -> str:
    """Return a template that has ``item`` for each series ``$it`` of ``pipeline``."""
    separator = "{{ if $place }}, {{ else }}" + opening + "{{ end }}"
    each = "{{ range $place, $it := " + pipeline + " }}" + separator + item
    return each + "{{ else }}" + _UNKNOWN + "{{ end }}"
