"""Write docs/reference/metrics.md from the metrics that a small simulated datacenter serves."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

from prometheus_client.core import Metric

from cluster import Datacenter
from cluster.simulated.runs.targets import SiteTargets
from cluster.telemetry.metrics.programs import ProgramMetrics
from cluster.telemetry.metrics.vrm import VrmMetrics, VrmView
from cluster.telemetry.metrics.vrm_entities import EndedMigration, MovingVm, moving_vms

PAGE = Path(__file__).parent.parent / "docs" / "reference/metrics.md"

_HEAD = """\
<!-- Written by scripts/write_metric_reference.py from the metrics themselves. Do not edit. -->

# Metrics

This page lists all of a datacenter's Prometheus metrics. Each process serves its own at
`/metrics`; [Prometheus and Grafana](../guides/observability.md) explains how to scrape them.

- **Names** start with `fusion_`, and counters end in `_total`. Units are base units,
  except that CPU capacity is in MHz, as in FusionCompute.
- **Labels.** Every metric has `datacenter`, which the tables leave out, and Prometheus adds `role`
  and `process`. `vm` is the VM's ID (`i-00000001`), and `vm_name` is its name.
- **Times** are *emulated* seconds, while Prometheus computes rates per wall-clock second.
  For a rate per emulated second, divide by the recorded `datacenter:fusion_clock:rate`. Panels that
  do so have a gap while time is paused.
- **A dead host has no metrics**, because its agent serves them. The VRM serves those that must
  stay visible.
- **A collector that fails** loses only its own metrics. Its process logs the error once, as
  `a metric collector failed`.
"""

#: Title, pattern of names and introduction of each section. The last pattern that matches counts.
_SECTIONS = (
    (
        "Hosts",
        "host_",
        "Agents serve these. `fusion_host_power_watts` needs a [power "
        "curve](datacenter-file.md#hosts), and `fusion_host_memory_saved_bytes` applies to "
        "[linked clones](../features/vms.md).",
    ),
    (
        "VMs",
        "vm_",
        "Agents serve these. See also [guest faults](../features/availability.md) and "
        "[disk load](../features/volumes.md).",
    ),
    (
        "The VRM",
        "vrm_",
        "The VRM serves these, even for dead hosts. See also [alarms](../guides/observability.md), "
        "[black boxes](../guides/troubleshooting.md), [policies](../guides/policies.md), "
        "[GPUs](../features/model.md) and [hot plug](../features/vms.md).",
    ),
    ("Agents", "agent_", "An agent is the process that runs one or more hosts."),
    (
        "Services and clients",
        "service_|client_|guest_cluster_",
        "The VRM serves the metrics for [services](../features/services.md) and [guest "
        "clusters](../features/services.md). The gateway serves the client metrics, where "
        "`vm` is the VM's name.",
    ),
    (
        "Memory overcommit",
        "host_frames|(host|vm)_memory_(reclaimed|lost)|vm_swap",
        "Only [overcommitted](../features/model.md) hosts have these.",
    ),
    (
        "CPU scheduling and NUMA",
        "(host|vm)_numa|host_realtime|vm_cpu_(speed|wake)",
        "Only hosts with [hyper-threads or a scheduler](../features/model.md), or with "
        "several [NUMA](../features/model.md) nodes, have these.",
    ),
    (
        "Migrations",
        "(vrm_)?migration",
        "The VRM and the agents serve these for [live migrations](../features/migration.md).",
    ),
    (
        "DRS and power management",
        "vrm_(balancing|power|recommendations)",
        "The VRM serves these for clusters with [DRS](../features/balancing.md) or DPM. Loads are "
        "ratios, measured by the cluster's DRS criterion. Counters reset to 0 whenever the VRM "
        "starts.",
    ),
    (
        "Fault tolerance",
        "vrm_(pair|vm_protected)",
        "The VRM serves these for [protected VMs](../features/fault-tolerance.md).",
    ),
    (
        "Arrays and datastores",
        "array_|datastore_",
        "Arrays serve these for [datastores](../features/volumes.md), [disk "
        "load](../features/volumes.md) and [shared volumes](../features/volumes.md).",
    ),
    (
        "Disks on hosts",
        "datastore_(condition|missing|rebuild|unserved|witness|copy|uncopied)",
        "The VRM serves these for [pools](../features/pools.md) and local datastores.",
    ),
    (
        "Volumes and snapshots",
        "(vrm_)?snapshot|vrm_(volume|shared|evacuation|free_device|closed|vms_without_swap)",
        "The VRM and the agents serve these for [volumes](../features/volumes.md), [volume "
        "moves](../features/volumes.md) and [snapshots](../features/vms.md).",
    ),
    (
        "Network",
        "port_|uplink_|host_(dom0|network)",
        "Agents serve these if there is a [distributed switch](../features/network.md). A port's "
        "counters follow its VM to the next host. A process with more than 1,024 ports reports "
        "their traffic on every fifth heartbeat.",
    ),
    (
        "Standby nodes",
        "(vrm_)?node_",
        "Both nodes of a [VRM](../features/management.md) or an [array](../features/splits.md) "
        "with a standby serve these. `pair` is `vrm` or the array's name.",
    ),
    (
        "Two sites",
        "site_",
        "The VRM serves these for groups that are copied to [another site](../features/sites.md).",
    ),
    (
        "Outages",
        "outage_",
        "The launcher serves these totals from the [outage breakdowns](../guides/outages.md). "
        "`kind` is `service` or `vm`. Only VMs have a `cluster`.",
    ),
    (
        "Faults, time and real programs",
        "experiment_|fault_|time_|program_|probe_",
        "The launcher serves these, and faults never affect it. See also "
        "[time](../guides/time.md) and [real programs](../guides/programs.md).",
    ),
)

#: Additions to help texts, mostly the values of labels.
NOTES = {
    "fusion_outage_last_down_seconds": "During the outage, this is the current time",
    "fusion_service_up": "From 0 to 1",
    "fusion_vrm_host_gpus": "`use` is `passthrough` or `shared`",
    "fusion_vrm_balancing_plans_total": "`result` is `recommends`, `balanced`, `no-move-helps`, "
    "or `ignores-loads` if the DRS level doesn't call for balancing",
    "fusion_vrm_recommendations_ended_total": "`outcome` is `done`, `failed` or `expired`",
    "fusion_vrm_balancing_moves_total": "`reason` is `rule`, `room`, `overload`, `balance`, "
    "`underload`, or `agent` for a policy's agent",
    "fusion_vrm_power_switches_total": "`reason` is `underload` for powering off. For powering "
    "on, it is `demand` (expected load), `room` (VMs without a host), `rule` or `quorum`. For "
    "both, it can be `agent`",
    "fusion_datastore_guest_wanted_iops": "`kind` is `read` or `write`",
    "fusion_array_guest_wait_seconds": "Calculated by the queue model",
    "fusion_vrm_vm_restarted_seconds": "The VM was lost on `source` and restarted on `host`",
    "fusion_port_refused_requests_total": "`reason` is `security-rule`, `port-down` or "
    "`other-vlan`. Series for other reasons and NICs appear when needed, and are 0 in their first "
    "scrape",
    "fusion_uplink_up": "It is also 0 while its physical switch is down",
    "fusion_host_dom0_demand_cores": "This covers switching, I/O and compression",
    "fusion_node_state": "`state` is `paired`, `alone` or `arming` on the active node, and "
    "`standby` or `joining` on the other",
    "fusion_vrm_node_role": "Targets have their own `role` label, so Prometheus renames this one: "
    'query `fusion_vrm_node_role{exported_role="paired"}`',
    "fusion_node_takeovers_total": "`kind` is `planned` or `unplanned`. Both nodes report the "
    "same count",
    "fusion_node_witness_away": "This takes two missed checks; there is one check per lease period",
    "fusion_site_copy_age_seconds": "Absent before the first copy",
    "fusion_site_group_role": "`state` is `serving`, `following`, `asking`, `releasing` or "
    "`overtaken`",
    "fusion_experiment_running": "1 for an experiment. Manual faults are counted by kind, as "
    '`{experiment="host_hang by hand"}`',
    "fusion_fault_active": "One series per target; series for the last ten healed faults are "
    "kept. `part` is `host`, `vm`, `array`, `link`, `port`, `site` and so on",
    "fusion_time_waited_seconds_total": "`cause` is `paused`, `behind`, `stalled`, `starting` or "
    "`disk`",
    "fusion_probe_attempts_total": "`outcome` is `answered` or `failed`",
}

_SUFFIXES = {"counter": "_total", "info": "_info"}


def reference() -> str:
    """Return the text of the page."""
    metrics: dict[str, Metric] = {}
    labels = defaultdict[str, dict[str, None]](dict)
    for metric in (*_simulated(), *_from_examples()):
        name = metric.name + _SUFFIXES.get(metric.type, "")
        metrics[name] = metric
        found = [label for sample in metric.samples for label in sample.labels]
        labels[name] |= dict.fromkeys(found or getattr(metric, "_labelnames", []))
    if unknown := [name for name in (*metrics, *NOTES) if not labels[name]]:
        raise ValueError(f"no samples of {', '.join(unknown)}; extend metric_reference.yaml")

    rows = defaultdict[str, list[str]](list)
    for name, metric in sorted(metrics.items()):
        *_, title = (it for it, pattern, _ in _SECTIONS if re.match(f"fusion_({pattern})", name))
        own = ", ".join(f"`{each}`" for each in labels[name] if each not in ("datacenter", "le"))
        text = ". ".join(filter(None, (metric.documentation, NOTES.get(name))))
        rows[title].append(f"| `{name}` | {metric.type} | {own or '–'} | {text} |")
    lines = [_HEAD]
    for title, _, introduction in _SECTIONS:
        lines += [f"## {title}\n\n{introduction}\n", "| metric | type | labels | meaning |"]
        lines += ["|---|---|---|---|", *rows[title], ""]
    return "\n".join(lines)


def _simulated() -> Iterator[Metric]:
    """Yield the metrics of all processes, after the incidents that give each of them a sample."""
    with Datacenter.simulate(Path(__file__).with_name("metric_reference.yaml")) as dc:
        assert dc._simulation is not None
        targets = SiteTargets(dc._simulation.world, 60.0, str)
        targets.present()  # roles publish their views from now on
        dc.fault("guest_crash", "quotes", "mail")
        dc.fault("disk_loss", "h1")
        dc.vrm.switch()
        dc.run("15s")
        targets.present()  # the new VRM does so too
        dc.run("3s")
        for target in targets.present():
            for collector in target.collectors or ():
                yield from collector.collect()


def _from_examples() -> Iterator[Metric]:
    """Yield metrics that exist only with a migration, or only with real programs."""
    yield from moving_vms("", [MovingVm("", "", "", "", 1, 0, 0.0, 0.0, 0.0)])
    ended = VrmView(migrations_ended_s={EndedMigration("", "", "", "", ""): 0.0})
    yield from (it for it in VrmMetrics("", lambda: ended).collect() if "_ended_" in it.name)
    anything = defaultdict[str, int](lambda: 1)
    yield from ProgramMetrics("", lambda: ([anything], [anything])).collect()


if __name__ == "__main__":
    PAGE.write_text(reference(), encoding="utf-8")
