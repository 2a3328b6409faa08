"""Dashboard of storage: space on datastores, and operations and speed of arrays."""

from __future__ import annotations

from cluster.telemetry.observe import features, variables
from cluster.telemetry.observe.dashboard import Dashboard, PanelRow
from cluster.telemetry.observe.marks import FAULTS
from cluster.telemetry.observe.panels import (
    FULLNESS,
    Colour,
    Lines,
    States,
    Threshold,
    Unit,
)
from cluster.telemetry.observe.queries import (
    HERE,
    SCRAPED,
    Query,
    counted,
    relabelled,
)
from cluster.telemetry.observe.tables import Bars
from cluster.telemetry.observe.vrm_gaps import with_unknown_state
from fusion.storage.conditions import FULL, NEARLY_FULL
from fusion.storage.pool_spec import Condition

_OF_DATASTORE = "{{array}} {{datastore}}"
_UP = f'up{{{SCRAPED}, role="array"}}'

#: The process of a blocked pool still responds to scrapes.
_UNSERVED = relabelled(
    f'fusion_datastore_condition{{{HERE}, condition=~"stalled|blocked|lost"}}',
    "process",
    "${1}",
    "datastore",
    "(.+)",
)

_NOW = PanelRow(
    "Now",
    (
        States(
            "Arrays",
            "Whether each array or array node is responding to scrapes, and whether each pool is "
            "serving all its volumes.",
            (Query(f"1 - {_UP} or (2 * {_UNSERVED} and on (process) {_UP})", "{{process}}"),),
            Unit.STATE,
            height=6,
            states=(
                ("responding", Colour.GOOD),
                ("not responding", Colour.BAD),
                ("not serving", Colour.BAD),
            ),
        ),
        Bars(
            "Datastore utilisation",
            "Share of each datastore that is reserved by thick volumes or written by thin ones.",
            (Query(f"datastore:fusion_space_utilisation:ratio{{{HERE}}}", _OF_DATASTORE),),
            Unit.RATIO,
            thresholds=(Threshold(NEARLY_FULL, Colour.WARN), Threshold(FULL, Colour.BAD)),
            height=6,
            absent="No arrays are responding",
        ),
    ),
)

_CONDITION = " + ".join(
    f'{place} * max by (datastore) (fusion_datastore_condition{{{HERE}, condition="{condition}"}})'
    for place, condition in enumerate(Condition)
    if place
)
_COLOURS = {Condition.HEALTHY: Colour.GOOD, Condition.DEGRADED: Colour.WARN}

_POOLS = PanelRow(
    "Host-based storage",
    (
        with_unknown_state(
            States(
                "Condition",
                "Condition of each pool and local datastore, based on its worst volume. I/O to "
                "stalled and blocked volumes has to wait.",
                (Query(_CONDITION, "{{datastore}}"),),
                Unit.STATE,
                width=24,
                height=6,
                states=tuple((str(each), _COLOURS.get(each, Colour.BAD)) for each in Condition),
            )
        ),
        States(
            "Missing hosts",
            "Hosts whose copies are missing from a datastore, until they return or their data is "
            "rebuilt.",
            (Query(f"fusion_datastore_missing_host{{{HERE}}}", "{{datastore}}: {{host}}"),),
            Unit.STATE,
            absent="None reported missing",
            states=(("present", Colour.GOOD), ("missing", Colour.BAD)),
        ),
        Lines(
            "Rebuild",
            "Share of a missing host's data that has been rebuilt. One host is rebuilt at a time.",
            (Query(f"fusion_datastore_rebuild_ratio{{{HERE}}}", "{{datastore}}"),),
            Unit.RATIO,
            most=1.0,
            absent="None reported",
        ),
        with_unknown_state(
            States(
                "Witness",
                "Whether a two-host vSAN can reach its witness. Without the witness, losing a "
                "host blocks all volumes.",
                (Query(f"fusion_datastore_witness_up{{{HERE}}}", "{{datastore}}"),),
                Unit.STATE,
                absent="No pool has a witness",
                states=(("missing", Colour.BAD), ("up", Colour.GOOD)),
            )
        ),
        Lines(
            "Copy age",
            "How far back a VM on a replicated datastore would lose writes if it failed over now.",
            (Query(f"fusion_datastore_copy_age_seconds{{{HERE}}}", "{{datastore}}"),),
            Unit.SECONDS,
            absent="No datastore is replicated",
        ),
    ),
    features.POOLS,
)

_SPACE = PanelRow(
    "Space",
    (
        Lines(
            "Utilisation over time",
            "Share of each datastore that is in use. Gaps mean that its array was not responding.",
            (Query(f"datastore:fusion_space_utilisation:ratio{{{HERE}}}", _OF_DATASTORE),),
            Unit.RATIO,
            most=1.0,
        ),
        Lines(
            "Allocated and provisioned",
            "Space in use, and the total size of all volumes. If the total exceeds the capacity, "
            "the datastore is overcommitted and can fill up as guests write.",
            tuple(
                Query(f"fusion_datastore_{what}_bytes{{{HERE}}}", f"{_OF_DATASTORE} {what}")
                for what in ("allocated", "provisioned", "capacity")
            ),
            Unit.BYTES,
        ),
        Lines(
            "Volumes",
            "Volumes on each datastore.",
            (Query(f"fusion_datastore_volumes{{{HERE}}}", _OF_DATASTORE),),
            Unit.NUMBER,
        ),
        Lines(
            "Growth",
            "Growth of allocated space per second. A decrease is shown as zero.",
            (
                Query(
                    f"clamp_min(deriv(fusion_datastore_allocated_bytes{{{HERE}}}"
                    "[$__rate_interval]), 0)",
                    _OF_DATASTORE,
                ),
            ),
            Unit.BYTES_PER_SECOND,
        ),
    ),
)

_GUESTS = PanelRow(
    "Guest disk load",
    (
        Lines(
            "IOPS demanded and served",
            "Reads and writes per second that guests demand from each array, and that it serves. "
            "VMs boot more slowly when the array can't keep up.",
            tuple(
                Query(
                    f"sum by (array) (fusion_datastore_guest_{what}_iops{{{HERE}}})",
                    f"{{{{array}}}} {what}",
                )
                for what in ("wanted", "served")
            ),
            Unit.PER_SECOND,
        ),
        Lines(
            "IOPS by datastore",
            "Reads and writes served to guests. Linked clones read from their image's datastore.",
            (
                Query(
                    f"fusion_datastore_guest_served_iops{{{HERE}}}", f"{_OF_DATASTORE} {{{{kind}}}}"
                ),
            ),
            Unit.PER_SECOND,
            stacked=True,
        ),
        Lines(
            "Wait time",
            "Mean time that an operation waits for a channel (emulated seconds).",
            (Query(f"fusion_array_guest_wait_seconds{{{HERE}}}", "{{array}}"),),
            Unit.SECONDS,
        ),
        Bars(
            "Corrections",
            "Attachments, sizes, limits and loads that the VRM restored on hosts in the selected "
            "time range.",
            (
                Query(
                    counted(f"fusion_vrm_volume_corrections_total{{{HERE}}}", "aspect"),
                    "{{aspect}}",
                ),
            ),
            Unit.NUMBER,
        ),
    ),
)

_SERVICE = PanelRow(
    "Array performance",
    (
        Lines(
            "Operations",
            "Operations requested from arrays, by kind.",
            (
                Query(
                    "sum by (array, kind)"
                    f" (rate(fusion_array_operations_total{{{HERE}}}[$__rate_interval])) > 0",
                    "{{array}} {{kind}}",
                ),
            ),
            Unit.PER_SECOND,
        ),
        Lines(
            "Busy channels",
            "Share of an array's channels that are serving a read or write at scrape time, plus "
            "the average share used by guests.",
            (Query(f"fusion_array_utilisation_ratio{{{HERE}}}", "{{array}}"),),
            Unit.RATIO,
            most=1.0,
        ),
        Lines(
            "Time per read or write",
            "Mean time that reads and writes spend waiting for a channel, and using it (emulated "
            "seconds).",
            tuple(
                Query(
                    f"rate(fusion_array_{what}_seconds_sum{{{HERE}}}[$__rate_interval])"
                    f" / (rate(fusion_array_{what}_seconds_count{{{HERE}}}[$__rate_interval]) > 0)",
                    f"{{{{array}}}} {what}",
                )
                for what in ("wait", "service")
            ),
            Unit.SECONDS,
            absent="No client wrote to a disk in this time range",
        ),
        Lines(
            "Channels",
            "Reads and writes that each array can serve concurrently.",
            (Query(f"fusion_array_channels{{{HERE}}}", "{{array}}"),),
            Unit.NUMBER,
        ),
    ),
)

_LEASES = PanelRow(
    "Leases and fencing",
    (
        Lines(
            "Lease renewals",
            "Lease renewals that agents requested from arrays, by outcome. They fail while the "
            "array is not responding.",
            (
                Query(
                    "sum by (array, outcome)"
                    f" (rate(fusion_agent_renewals_total{{{HERE}}}[$__rate_interval]))",
                    "{{array}} {{outcome}}",
                ),
            ),
            Unit.PER_SECOND,
        ),
        Bars(
            "Refused by arrays",
            "Writes, opens, renewals and handovers that arrays refused in the selected time range "
            "because their epoch is fenced. Each would have meant a second instance of a VM.",
            (Query(counted(f"fusion_array_refused_total{{{HERE}}}", "array"), "{{array}}"),),
            Unit.NUMBER,
            width=6,
        ),
        Bars(
            "Reservation conflicts",
            "Writes, reads and commands rejected by shared volume reservations in the selected "
            "time range. Each caused an I/O error in a guest.",
            (
                Query(
                    counted(f"fusion_array_reservation_conflicts_total{{{HERE}}}", "array"),
                    "{{array}}",
                ),
            ),
            Unit.NUMBER,
            width=6,
        ),
    ),
)

_VOLUMES = PanelRow(
    "VM disk load",
    (
        Bars(
            "Busiest volumes",
            "Operations per second that volumes get within their limits, averaged over the "
            "selected time range.",
            (
                Query(
                    f"avg_over_time(fusion_vm_volume_served_iops{{{HERE}}}[$__range])",
                    "{{vm_name}} volume {{volume}}",
                ),
            ),
            Unit.PER_SECOND,
        ),
        Bars(
            "VMs most starved of disk I/O",
            "Share of a guest's IOPS demand that is not met.",
            (
                Query(
                    f"1 - fusion_vm_disk_served_iops{{{HERE}}}"
                    f" / (fusion_vm_disk_wanted_iops{{{HERE}}} > 0)",
                    "{{vm_name}}",
                ),
            ),
            Unit.RATIO,
            thresholds=FULLNESS,
            absent="No guest has any disk load right now",
        ),
    ),
    features.DISK_LOAD,
)

_SWAP = PanelRow(
    "Swap files",
    (
        Lines(
            "Swap files",
            "Allocated space used by the swap files of running VMs in overcommitted clusters.",
            (Query(f"fusion_datastore_swap_bytes{{{HERE}}}", _OF_DATASTORE),),
            Unit.BYTES,
        ),
        Lines(
            "VMs without a swap file",
            "Running VMs with no room for a swap file next to their first volume.",
            (Query(f"fusion_vrm_vms_without_swap_file{{{HERE}}}", "VMs"),),
            Unit.NUMBER,
        ),
    ),
    features.OVERCOMMIT,
)

_IMAGES = PanelRow(
    "Snapshots, images and moves",
    (
        Lines(
            "Snapshot and image space",
            "Allocated space used only by snapshots, and space used by memory images.",
            tuple(
                Query(f"fusion_datastore_{what}_bytes{{{HERE}}}", f"{_OF_DATASTORE} {legend}")
                for what, legend in (("snapshot", "snapshots"), ("memory_image", "memory"))
            ),
            Unit.BYTES,
        ),
        Lines(
            "Images",
            "Volumes frozen by snapshots, VM memory images, and linked clone volumes that read "
            "from images.",
            tuple(
                Query(
                    f"fusion_datastore_{what}{{{HERE}}}",
                    f"{_OF_DATASTORE} {what.replace('_', ' ')}",
                )
                for what in ("snapshots", "memory_images", "clones")
            ),
            Unit.NUMBER,
        ),
        Lines(
            "Snapshots",
            "VM and single-volume snapshots in the VRM's records.",
            (
                Query(f"sum(fusion_vrm_snapshots{{{HERE}}})", "VM snapshots"),
                Query(f"sum(fusion_vrm_volume_snapshots{{{HERE}}})", "volume snapshots"),
            ),
            Unit.NUMBER,
            absent="None",
        ),
        Bars(
            "Volume moves",
            "Volume moves between datastores that finished in the selected time range.",
            (
                Query(
                    counted(f"fusion_vrm_volume_moves_total{{{HERE}}}", "way, outcome") + " > 0",
                    "{{way}}: {{outcome}}",
                ),
            ),
            Unit.NUMBER,
            absent="None",
        ),
    ),
)

STORAGE = Dashboard(
    "storage",
    "Storage",
    "Datastore space, guest disk load, array performance, leases and fencing.",
    (variables.DATACENTER, variables.KEPT_CLUSTERS),
    (_NOW, _POOLS, _SPACE, _GUESTS, _VOLUMES, _SERVICE, _LEASES, _IMAGES, _SWAP),
    FAULTS,
)
