"""Lists of everything that a collection has. Whatever they do not name stays out.

Add a new table, column or field here if it can have no secret and no data of guests, and otherwise
to ``LEFT_OUT_TABLES`` or ``LEFT_OUT_TEXTS``.
"""

from __future__ import annotations

from collections.abc import Mapping


def _words(text: str) -> frozenset[str]:
    return frozenset(text.split())


#: Output of programs in ``logs/``, besides the log ``NAME.jsonl`` of each process.
OUTPUTS = (
    *("alarms.log", "api.log", "console.log", "grafana.log", "prometheus.log"),
    *("launcher.log", "policies-*.log", "gateway-of-*.log"),
)

#: Log of the REST interface, and the keys of its lines.
API_AUDIT = "api-audit.jsonl"
API_AUDIT_KEYS = ("timestamp", "user", "client", "method", "path", "status", "error_code")

#: Keys of the events of the program supervisor. Their ``text`` may quote commands and their output.
PROGRAM_EVENT_KEYS = ("at_s", "kind", "vm", "probe", "exit_code", "delay_s")

#: Errors of processes in the folder of a Ray that the launcher started.
RAY_OUTPUTS = ("gcs_server.err", "raylet.err", "worker-*.err")

#: Fields of the state of a run, for ``environment.json``.
RUN_FIELDS = (
    *("phase", "speed", "ray_address", "addresses", "metrics_urls", "observers", "api_url"),
    *("active_nodes", "nodes", "routes", "side_programs"),
)

_REQUESTS = "number at_s method request_id message:request answer:answer"

#: Columns by kind of database and table. After a colon is the type of a stored message.
TABLES: Mapping[str, Mapping[str, str]] = {
    "vrm": {
        "meta": "key value",
        "clusters": "position settings:Cluster admission",
        "hosts": "position name spec:HostSpec incarnation address metrics_url pid switched_off "
        "ended maintenance standby",
        "vms": "number name spec:VmSpec vm_group desired host epoch cpu_unsure creating "
        "epoch_reserved image_epoch image_cpu created_s last_host paused given_up_for started_cpu",
        "deployed": "vm_group",
        "tasks": "number kind entity entity_name request_id status progress_percent reason "
        "lacks_room obstacle forced_stops started_s ended_s",
        "events": "number time_s severity kind message cluster host vm task about vm_name",
        "doomed_volumes": "array vm_number",
        "failovers": "number vm_number vm_name from_host to_host cause task last_seen_s detected_s "
        "fenced_s queued_s placed_s started_s running_s attempts outcome incarnation is_backdated "
        "copy_every_s copy_age_s",
        "migrations": "number vm_number vm_name source destination task settings:MigrationSettings "
        "queued_s evacuates named source_incarnation destination_incarnation epoch epoch_there "
        "epoch_back forecast:MigrationForecast started_s ended_s progress:MigrationProgress "
        "outcome gives_way datastores",
        "evacuated": "vm_number host",
        "rules": "number cluster name rule:PlacementRule",
        "recommendations": "number record:Recommendation",
        "network_changes": "kind name revision object:kind",
        "vm_ports": "vm_number revision ports:VmPorts",
        "image_orders": "number vm_number vm_name task outcome wakes host incarnation epoch "
        "epoch_after epoch_back began_s ended_s cause",
        "snapshots": "number vm_number name state taken_s epoch memory consistent parent hidden "
        "cpu_generation spec:VmSpec",
        "restores": "vm_number epoch since_s image_epoch",
        "image_references": "snapshot user",
        "positions": "vm_number snapshot",
        "plans_followed": "until_s",
        "due_vms": "vm_number wakes at_s last_order",
        "volumes": "number place state vm_number volume:Volume",
        "templates": "name snapshot spec:VmSpec",
        "template_clones": "vm_number template follows",
        "pairs": "vm_number number primary_host primary_incarnation standby standby_incarnation "
        "epoch_before epoch_paired epoch_alone epoch_taken epoch_lost takeovers under_way down_s",
        "takeovers": "number vm_number vm_name from_host to_host cause at_s paused_s",
        "restart_changes": "vm_number change:ReconfigureVmOrder",
        "roles": "number name message:Role",
        "alarms": "serial name level object cluster host vm_id vm message raised_s updated_s "
        "cleared_s cleared_by acknowledged_s acknowledged_by times revision returns",
        "alarm_thresholds": "name critical major minor warning offset",
        "volume_snapshots": "number volume_number volume_place array name state taken_s size_bytes "
        "hidden",
        "services": "name at_s state",
        "group_copies": "name record:StoredGroup",
        "sites": "name address bandwidth_bps",
        "site_recoveries": "number record:Recovery",
        "site_groups": "name first number role settings:GroupSettings members:GroupMembers "
        "copied_s copied_bytes lasted_s starts late",
        "requests": _REQUESTS,
        "array_layouts": "array layout:ArrayLayout",
        "closed_datastores": "name reason",
        "moving_shares": "number place volume:Volume state vm_number",
        "black_boxes": "number host",
        "resumed_vms": "vm_number paused started",
        "resume_events": "severity message",
        "host_changes": "number change:HostChange",
        "rolls": "number roll:Roll",
        "waits": "number changed is_open wait:Wait",
        "service_changes": "number name at_s state",
    },
    "requests": {"requests": _REQUESTS},
    "array": {
        "volumes": "vm position datastore size_bytes thin data_bytes",
        "locks": "vm epoch",
        "memories": "number datastore total_parts",
        "memory_images": "vm epoch memory",
        "snapshot_memories": "vm snapshot memory",
        "layers": """number vm volume place snapshot parent alone for_copy changed_bytes grown_bytes
            copy_bytes""",
        "dropped_snapshots": "vm snapshot",
        "attachments": "number position vm volume attachment",
        "volume_snapshots": "number position last",
        "generations": "party number",
        "layout": "one reply:ChangeLayoutReply",
        "pools": "datastore state",
        "pool_changes": "datastore change",
        "arrived_hosts": "host",
        "used_data": "vm position size_bytes origin",
        "shared_attachments": "number position vm volume attachment ended",
        "swap_files": "vm datastore size_bytes",
        "reservations": "number position keys type holder holder_key",
    },
    "gateway": {
        "clients": "number name unverified unsent",
        "sessions": "number began_s",
        "attempts": "client vm_number session number sent_s ended_s outcome epoch durable",
        "services": "name state",
        "service_checkpoint": "number at_s silences",
        "followed_groups": "name number elsewhere vms",
        "restores": "vm since_s epoch vm_number",
    },
    "seat": {
        "seat": "role term asked",
        "node": "generation records announced",
        "switchover": "source target at_s planned total total_planned",
    },
    "generation": {"vrm": "generation"},
    "arbiter": {"term": "pair number holder alone"},
    "power": {"incarnation": "host number", "wanted": "host"},
    "placement": {"placed": "name id address here"},
}

#: Tables and columns with passwords, data of guests, or texts that may have either.
LEFT_OUT_TABLES = frozenset(
    {"users", "annotations", "definitions", "volume_labels", "blocks", "memory_parts"}
    | {"block_ranges", "sums"}  # the gaps in the sums are in the summary
    | {"tasks.mode", "node.boot", "black_boxes.copy"}
)

#: Fields of the datacenter.
DATACENTER_FIELDS = _words(
    """
    name clusters hosts vms seed speed tick_s heartbeat_interval_s heartbeat_misses hosts_per_actor
    first_port faults detector arrays lease_s renewal_s move_bytes_s clients sample starts_at
    network traffic
    services failure_rates notes study alarms standby_vrm second_site site_groups guest_clusters
    host_history platform manager on_guest_fault starts_overfull written_keys memory_profiles
    unknowns guest_defaults
    packs_automatically separate_hosts process_numbers
    """
)

#: Fields with text, in the datacenter and in messages. Numbers and words of enumerations need no
#: entry in messages.
TEXTS = _words(
    """
    across action added_volumes address addresses admission array assumed_peak at_s automation
    between binding bonding broken by cluster compression cpu_baseline cpu_generation criterion
    currency datacenter datastore destination devices direction directions disk_device disk_error
    durability ended ended_with ends entity entity_name exact exported gateway gpu group guest
    guest_system health here high holder host hosts id ids initial_host initial_standby
    isolation_response key kind
    last_host levels like low mac meaning members metrics_url mode model name network networks nic
    no_convergence notes object on_guest_fault order outcome over overload paths peer_group
    peer_network peers percents physical pinned_to placement planes policy port port_group
    port_groups ports problem profile protocol rack reason receiver refusal request_id reserved
    restart_priority rights role router security_groups selection sender service site snapshot
    source sources spare_hosts starts_at state stopped storage_fault strength subnet switch syslog
    target task template text there to to_address to_port together traffic uncopied uplinks victim
    vlans vm vm_name vms volume vrm_address vrm_metrics_url vrm_vm
    wake_on_request why world written_keys
    management_down memory_profile platform unprotected_vms bottleneck step stop_reason warnings
    shutdown_policy given_timers
    for_vm cause detail other_key subject
    condition living_condition missing rebuild rebuild_host racks monitors departure disks holders
    controllers
    absent_monitors clusters summary remedies separate_hosts
    stale seed volumes not_modelled boot_needs given_up_for witness survivor
    copy_host oldest_vm pools_with_witness lacks_room obstacle
    """
)

#: Fields with texts of users, which may have anything, and with data of guests.
LEFT_OUT_TEXTS = frozenset({"labels", "value", "description", "definition", "data", "webhooks"})
