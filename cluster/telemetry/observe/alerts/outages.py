"""Alerts about services, VMs and clients that are down."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity, with_vm_name
from cluster.telemetry.observe.alerts.causes import outage_cause
from cluster.telemetry.observe.last_known import LastKnown
from cluster.telemetry.observe.timing import RuleTimes
from fusion.availability.services.client_names import MARK
from fusion.health.verdict import FIRST_ANSWER_S


def _outage_sentence(kind: str, label: str) -> str:
    """Return a template for a sentence on how long an outage has lasted, and what it waits for.

    ``kind`` is "service" or "vm", and the alert's ``label`` has the name of that service or VM.
    The template queries Prometheus, and is empty if that has no such outage.
    """
    began = f"fusion_outage_began_seconds{{datacenter=%q,kind='{kind}',name=%q}}"
    age = f"scalar(max(fusion_time_seconds{{datacenter=%q}})) - {began}"
    query = f'printf "{age}" $labels.datacenter $labels.datacenter $labels.{label}'
    sentence = " Down for {{ .Value | humanizeDuration }}; now: {{ .Labels.wait }}."
    return "{{ range " + query + " | query }}" + sentence + "{{ end }}"


def _of_services(metric: str, matcher: str) -> str:
    """Return the services' series of a ``metric`` of outages, with the label ``service``."""
    return f'label_replace({metric}{{{matcher},kind="service"}}, "service", "$1", "name", "(.*)")'


def down_vms(matcher: str) -> str:
    """Return the VMs that are down, except for reasons that have alerts of their own."""
    return f'fusion_vrm_vm_down{{{matcher},reason!~"guest-fault|no-storage"}}'


def outage_alerts(datacenter: str, times: RuleTimes, past: LastKnown) -> tuple[Alert, ...]:
    """Return an alert for each sort of outage in ``fusion.health.verdict``."""
    matcher = f'datacenter="{datacenter}"'
    # A host that is silent for the VRM may still answer Prometheus.
    works_on_silent_host = (
        f'fusion_vrm_vm_down{{{matcher},reason="silent"}}'
        f' and on (vm) fusion_vm_state{{{matcher},state="running"}}'
        f" unless on (vm) fusion_vm_guest_fault{{{matcher}}}"
    )
    # The metrics of outages go on while the VRM, which reports the states of services, is down too.
    down_without_vrm = (
        f"{_of_services('fusion_outage_began_seconds', matcher)}"
        f" unless on () fusion_service_up{{{matcher}}}"
    )
    # After a recovery at the other site, this one may never have a VRM again.
    has_ended_without_vrm = (
        f"{_of_services('fusion_outage_last_down_seconds', matcher)}"
        f" unless on (service) ({down_without_vrm})"
        f" unless on () fusion_vrm_clock_seconds{{{matcher}}}"
        f" and on () fusion_client_unanswered{{{matcher}}}"
    )
    is_unknown = (
        f"unless on () fusion_service_up{{{matcher}}} unless on (service) ({has_ended_without_vrm})"
    )
    unanswered = f"fusion_client_unanswered{{{matcher}}}"
    last_answer = f"fusion_client_last_answer_seconds{{{matcher}}}"
    gateway_has_just_started = f"and on (vm) {unanswered} unless on (vm) {last_answer}"
    # Clients that were added only to measure a service have ``MARK`` in their names.
    answer_age = f'fusion_client_answer_age_seconds{{{matcher},client!~".*{MARK}.*"}}'
    # A probe checks a user's real program, and fails without harm while the launch starts that.
    awaits_programs = (
        f'fusion_probe_attempts_total{{{matcher},outcome="answered"}} == 0'
        f' and on () fusion_program_state{{{matcher},state="starting"}}'
        f" unless on () {past.launch_is_over}"
    )
    cause_of_vm = outage_cause("vm", "vm_name", matcher)
    return (
        Alert(
            "FusionServiceDown",
            AlertSeverity.CRITICAL,
            f"max by (datacenter, service) (fusion_service_up{{{matcher}}} < bool 1) == 1"
            f" or count by (datacenter, service) ({down_without_vrm})",
            "Service {{ $labels.service }} is down",
            "Some or all of its users are getting no "
            f"response.{_outage_sentence('service', 'service')} 'fusion status' lists the VMs "
            "that are not responding.",
            lasting=times.settled,
            gaps=(is_unknown,),
            cause=outage_cause("service", "service", matcher),
        ),
        Alert(
            "FusionVmDown",
            AlertSeverity.CRITICAL,
            f"max by (datacenter, cluster, vm, vm_name) ({down_vms(matcher)}) == 1"
            f" unless on (vm) ({works_on_silent_host})",
            "{{ $labels.vm_name }} is down",
            f"It should be running, but isn't working.{_outage_sentence('vm', 'vm_name')} 'fusion "
            "status' shows when it is expected back.",
            lasting=times.settled,
            cause=cause_of_vm,
        ),
        Alert(
            "FusionClientsUnanswered",
            AlertSeverity.CRITICAL,
            with_vm_name(f"max by (datacenter, vm) ({unanswered}) == 1"),
            "{{ $labels.vm }} is not responding to clients",
            "It was responding before. If the VM is running, check its guest, its storage and its "
            "network: 'fusion net trace client {{ $labels.vm }} --port N'.",
            lasting=times.settled,
            gaps=(past.without("gateway"), gateway_has_just_started),
            cause=cause_of_vm,
        ),
        Alert(
            "FusionClientsNeverAnswered",
            AlertSeverity.WARNING,
            with_vm_name(
                "max by (datacenter, vm)"
                f" ({answer_age} >= {FIRST_ANSWER_S:g}"
                f" unless {last_answer} unless {unanswered} == 1)"
            ),
            "{{ $labels.vm }} has never responded to its clients",
            "Its clients can't detect an outage until it does. Check the network path to the VM: "
            "'fusion net trace client {{ $labels.vm }} --port N'.",
            lasting=times.settled,
            cause=cause_of_vm,
        ),
        Alert(
            "FusionProbeFailing",
            AlertSeverity.CRITICAL,
            f"fusion_probe_up{{{matcher}}} == 0 unless on (probe) ({awaits_programs})",
            "Probe {{ $labels.probe }} is failing",
            "The real programs that it calls are not responding as expected. 'fusion status' "
            "shows their states.",
            lasting=times.settled,
            gaps=(),  # probes do not depend on the VRM
            cause=outage_cause("vm", "probe", matcher),
        ),
        Alert(
            "FusionSiteDown",
            AlertSeverity.CRITICAL,
            f'max(up{{job="fusion-{datacenter}",role=~"vrm|standby|agent|array"}}) == 0'
            f' and on () up{{job="fusion-{datacenter}",role="agent"}}'
            f" and on () {past.vrm_is_due}",
            f"All VMs in {datacenter} are down",
            "No host, array or VRM is responding to scrapes: the site has lost power, or is cut "
            "off from Prometheus.",
            lasting=times.settled,
            gaps=(),  # Prometheus itself observes it
        ),
    )
