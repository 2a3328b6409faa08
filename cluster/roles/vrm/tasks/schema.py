"""Schema of the VRM's database, as the statements that lead to it."""

#: Statements that lead from each version of the schema to the next, beginning with none.
STEPS = (
    # Clusters, hosts, VMs, tasks and events.
    """
CREATE TABLE meta (key TEXT PRIMARY KEY, value INTEGER NOT NULL);
CREATE TABLE clusters (position INTEGER PRIMARY KEY, settings BLOB NOT NULL);
CREATE TABLE hosts (
    position INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, spec BLOB NOT NULL,
    incarnation INTEGER NOT NULL DEFAULT 0, address TEXT NOT NULL DEFAULT '',
    metrics_url TEXT NOT NULL DEFAULT '', pid INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE vms (
    number INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, spec BLOB NOT NULL,
    vm_group TEXT NOT NULL, desired TEXT NOT NULL, host TEXT NOT NULL DEFAULT '',
    epoch INTEGER NOT NULL DEFAULT 0, cpu_unsure INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE deployed (vm_group TEXT PRIMARY KEY);
CREATE TABLE tasks (
    number INTEGER PRIMARY KEY, kind TEXT NOT NULL, entity TEXT NOT NULL,
    entity_name TEXT NOT NULL, request_id TEXT NOT NULL, status TEXT NOT NULL,
    progress_percent INTEGER NOT NULL, reason TEXT NOT NULL, started_s REAL NOT NULL,
    ended_s REAL NOT NULL
);
CREATE TABLE events (
    number INTEGER PRIMARY KEY, time_s REAL NOT NULL, severity TEXT NOT NULL, kind TEXT NOT NULL,
    message TEXT NOT NULL, cluster TEXT NOT NULL, host TEXT NOT NULL, vm TEXT NOT NULL,
    task TEXT NOT NULL
);
""",
    # Volumes and high availability. Settings of clusters and VMs are in their messages, except for
    # admission control, of which the messages have a text only.
    """
ALTER TABLE clusters ADD COLUMN admission TEXT NOT NULL DEFAULT '{}';
ALTER TABLE vms ADD COLUMN creating INTEGER NOT NULL DEFAULT 0;
CREATE TABLE doomed_volumes (
    array TEXT NOT NULL, vm_number INTEGER NOT NULL, PRIMARY KEY (array, vm_number)
);
CREATE TABLE failovers (
    number INTEGER PRIMARY KEY, vm_number INTEGER NOT NULL, vm_name TEXT NOT NULL,
    from_host TEXT NOT NULL, to_host TEXT NOT NULL, cause TEXT NOT NULL, task TEXT NOT NULL,
    last_seen_s REAL NOT NULL, detected_s REAL NOT NULL, fenced_s REAL NOT NULL,
    queued_s REAL NOT NULL, placed_s REAL NOT NULL, started_s REAL NOT NULL,
    running_s REAL NOT NULL, attempts INTEGER NOT NULL, outcome TEXT NOT NULL
);
""",
    # Requested states of hosts, and the details that resume a task.
    """
ALTER TABLE hosts ADD COLUMN switched_off INTEGER NOT NULL DEFAULT 0;
ALTER TABLE hosts ADD COLUMN ended INTEGER NOT NULL DEFAULT 0;
ALTER TABLE hosts ADD COLUMN maintenance INTEGER NOT NULL DEFAULT 0;
ALTER TABLE tasks ADD COLUMN mode TEXT NOT NULL DEFAULT '';
""",
    # Live migration: reserved epochs, and VMs that left a host in an evacuation. Settings of
    # clusters are in their messages.
    """
ALTER TABLE vms ADD COLUMN epoch_reserved INTEGER NOT NULL DEFAULT 0;
CREATE TABLE migrations (
    number INTEGER PRIMARY KEY, vm_number INTEGER NOT NULL, vm_name TEXT NOT NULL,
    source TEXT NOT NULL, destination TEXT NOT NULL, task TEXT NOT NULL, settings BLOB NOT NULL,
    queued_s REAL NOT NULL, evacuates INTEGER NOT NULL, named INTEGER NOT NULL,
    source_incarnation INTEGER NOT NULL, destination_incarnation INTEGER NOT NULL,
    epoch INTEGER NOT NULL, epoch_there INTEGER NOT NULL, epoch_back INTEGER NOT NULL,
    forecast BLOB NOT NULL, started_s REAL NOT NULL, ended_s REAL NOT NULL,
    progress BLOB NOT NULL, outcome TEXT NOT NULL
);
CREATE TABLE evacuated (vm_number INTEGER PRIMARY KEY, host TEXT NOT NULL);
""",
    # Incarnation of the host from which each failover took its VM.
    "ALTER TABLE failovers ADD COLUMN incarnation INTEGER NOT NULL DEFAULT 0;",
    # Rules for the hosts of VMs, in the order in which they were added.
    """
CREATE TABLE rules (
    number INTEGER PRIMARY KEY, cluster TEXT NOT NULL, name TEXT NOT NULL, rule BLOB NOT NULL,
    UNIQUE (cluster, name)
);
""",
    # Recommendations of balancing, as messages.
    "CREATE TABLE recommendations (number INTEGER PRIMARY KEY, record BLOB NOT NULL);",
    # Hosts that power management has switched off.
    "ALTER TABLE hosts ADD COLUMN standby INTEGER NOT NULL DEFAULT 0;",
    # Distributed switch: port groups and security groups that operators changed (without an object:
    # removed), and the ports of VMs.
    """
CREATE TABLE network_changes (
    kind TEXT NOT NULL, name TEXT NOT NULL, revision INTEGER NOT NULL, object BLOB,
    PRIMARY KEY (kind, name)
);
CREATE TABLE vm_ports (
    vm_number INTEGER PRIMARY KEY, revision INTEGER NOT NULL, ports BLOB NOT NULL
);
""",
    # Hibernation: epochs of the memory images of VMs, and orders to hibernate VMs and to wake them.
    """
ALTER TABLE vms ADD COLUMN image_epoch INTEGER NOT NULL DEFAULT 0;
CREATE TABLE image_orders (
    number INTEGER PRIMARY KEY, vm_number INTEGER NOT NULL, vm_name TEXT NOT NULL,
    task TEXT NOT NULL, outcome TEXT NOT NULL, wakes INTEGER NOT NULL, host TEXT NOT NULL,
    incarnation INTEGER NOT NULL, epoch INTEGER NOT NULL, epoch_after INTEGER NOT NULL,
    epoch_back INTEGER NOT NULL, began_s REAL NOT NULL, ended_s REAL NOT NULL
);
""",
    # Snapshots of VMs, and restores. A snapshot under way has the epoch at which arrays carry it
    # out.
    """
CREATE TABLE snapshots (
    number INTEGER PRIMARY KEY, vm_number INTEGER NOT NULL, name TEXT NOT NULL,
    state TEXT NOT NULL, taken_s REAL NOT NULL, epoch INTEGER NOT NULL
);
CREATE TABLE restores (
    vm_number INTEGER NOT NULL, epoch INTEGER NOT NULL, since_s REAL NOT NULL,
    PRIMARY KEY (vm_number, epoch)
);
""",
    # Clones, templates and exports that read snapshots.
    """
CREATE TABLE image_references (
    snapshot INTEGER NOT NULL, user TEXT NOT NULL, PRIMARY KEY (snapshot, user)
);
""",
    # Snapshots as a tree, with the last one of each VM; hidden ones. With memory, they have the
    # specification of their VM, and the CPU generation that its guest needs, as a memory image
    # does. Older snapshots form a chain, if none was restored.
    """
ALTER TABLE snapshots ADD COLUMN memory INTEGER NOT NULL DEFAULT 0;
ALTER TABLE snapshots ADD COLUMN consistent INTEGER NOT NULL DEFAULT 0;
ALTER TABLE snapshots ADD COLUMN parent INTEGER NOT NULL DEFAULT 0;
ALTER TABLE snapshots ADD COLUMN hidden INTEGER NOT NULL DEFAULT 0;
ALTER TABLE snapshots ADD COLUMN cpu_generation TEXT NOT NULL DEFAULT '';
ALTER TABLE snapshots ADD COLUMN spec BLOB NOT NULL DEFAULT x'';
ALTER TABLE restores ADD COLUMN image_epoch INTEGER NOT NULL DEFAULT 0;
ALTER TABLE vms ADD COLUMN image_cpu TEXT NOT NULL DEFAULT '';
CREATE TABLE positions (vm_number INTEGER PRIMARY KEY, snapshot INTEGER NOT NULL);
UPDATE snapshots SET parent = coalesce((
    SELECT max(number) FROM snapshots AS older
    WHERE older.vm_number = snapshots.vm_number AND older.number < snapshots.number
), 0) WHERE vm_number NOT IN (SELECT vm_number FROM restores);
INSERT INTO positions SELECT vm_number, max(number) FROM snapshots
    WHERE vm_number NOT IN (SELECT vm_number FROM restores) GROUP BY vm_number;
""",
    # Plans of hibernation: causes of orders, the instant up to which the plans were followed, and
    # the VMs that are yet to hibernate or to wake.
    """
ALTER TABLE image_orders ADD COLUMN cause TEXT NOT NULL DEFAULT '';
CREATE TABLE plans_followed (until_s REAL NOT NULL);
CREATE TABLE due_vms (
    vm_number INTEGER PRIMARY KEY, wakes INTEGER NOT NULL, at_s REAL NOT NULL,
    last_order INTEGER NOT NULL
);
""",
    # Volumes that are not attached to a VM, as messages.
    """
CREATE TABLE volumes (
    number INTEGER NOT NULL, place INTEGER NOT NULL, state TEXT NOT NULL,
    vm_number INTEGER NOT NULL, volume BLOB NOT NULL, PRIMARY KEY (number, place)
);
""",
    # Templates, and the linked clones made from them.
    """
CREATE TABLE templates (name TEXT PRIMARY KEY, snapshot INTEGER NOT NULL, spec BLOB NOT NULL);
CREATE TABLE template_clones (
    vm_number INTEGER PRIMARY KEY, template TEXT NOT NULL, follows INTEGER NOT NULL
);
""",
    # Protected VMs: their last pair with its epochs, and the number of takeovers.
    """
CREATE TABLE pairs (
    vm_number INTEGER PRIMARY KEY, number INTEGER NOT NULL, primary_host TEXT NOT NULL,
    primary_incarnation INTEGER NOT NULL, standby TEXT NOT NULL,
    standby_incarnation INTEGER NOT NULL, epoch_before INTEGER NOT NULL,
    epoch_paired INTEGER NOT NULL, epoch_alone INTEGER NOT NULL, epoch_taken INTEGER NOT NULL,
    epoch_lost INTEGER NOT NULL, takeovers INTEGER NOT NULL, under_way INTEGER NOT NULL
);
""",
    # Changes of VMs that wait for their next restart, as messages.
    "CREATE TABLE restart_changes (vm_number INTEGER PRIMARY KEY, change BLOB);",
    # Users and roles of the REST interface, as messages.
    """
CREATE TABLE users (number INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, message BLOB NOT NULL);
CREATE TABLE roles (number INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, message BLOB NOT NULL);
""",
    # Alarms, of which each change has a revision, and the thresholds that operators set.
    """
CREATE TABLE alarms (
    serial INTEGER PRIMARY KEY, name TEXT NOT NULL, level INTEGER NOT NULL, object TEXT NOT NULL,
    cluster TEXT NOT NULL, host TEXT NOT NULL, vm_id TEXT NOT NULL, vm TEXT NOT NULL,
    message TEXT NOT NULL, raised_s REAL NOT NULL, updated_s REAL NOT NULL, cleared_s REAL,
    cleared_by TEXT NOT NULL, acknowledged_s REAL, acknowledged_by TEXT NOT NULL,
    times INTEGER NOT NULL, revision INTEGER NOT NULL UNIQUE
);
CREATE TABLE alarm_thresholds (
    name TEXT PRIMARY KEY, critical REAL, major REAL, minor REAL, warning REAL, offset REAL NOT NULL
);
""",
    # Snapshots of single volumes.
    """
CREATE TABLE volume_snapshots (
    number INTEGER PRIMARY KEY, volume_number INTEGER NOT NULL, volume_place INTEGER NOT NULL,
    array TEXT NOT NULL, name TEXT NOT NULL, state TEXT NOT NULL, taken_s REAL NOT NULL,
    size_bytes INTEGER NOT NULL, hidden INTEGER NOT NULL
);
""",
    # Labels of volumes, as messages.
    """
CREATE TABLE volume_labels (
    number INTEGER NOT NULL, place INTEGER NOT NULL, labels BLOB NOT NULL,
    PRIMARY KEY (number, place)
);
""",
    # Instants at which VMs were created, and texts of REST clients about other objects, as
    # messages.
    """
ALTER TABLE vms ADD COLUMN created_s REAL NOT NULL DEFAULT 0;
CREATE TABLE annotations (
    number INTEGER PRIMARY KEY, object TEXT NOT NULL UNIQUE, message BLOB NOT NULL
);
""",
    # States of services, as JSON.
    """
CREATE TABLE services (name TEXT PRIMARY KEY, at_s REAL NOT NULL, state TEXT NOT NULL);
""",
    # Last hosts of VMs that are on none.
    "ALTER TABLE vms ADD COLUMN last_host TEXT NOT NULL DEFAULT '';",
    # Texts in which clients defined VMs.
    "CREATE TABLE definitions (vm_number INTEGER PRIMARY KEY, text TEXT NOT NULL);",
    # Copies of groups of VMs at another datacenter, as messages.
    "CREATE TABLE group_copies (name TEXT PRIMARY KEY, record BLOB NOT NULL);",
    # The other site, and groups of VMs that both replicate.
    """
CREATE TABLE sites (name TEXT PRIMARY KEY, address TEXT NOT NULL, bandwidth_bps REAL NOT NULL);
CREATE TABLE site_recoveries (number INTEGER PRIMARY KEY, record BLOB NOT NULL);
CREATE TABLE site_groups (
    name TEXT PRIMARY KEY, first INTEGER NOT NULL, number INTEGER NOT NULL, role TEXT NOT NULL,
    settings BLOB NOT NULL, members BLOB NOT NULL, copied_s REAL NOT NULL,
    copied_bytes INTEGER NOT NULL, lasted_s REAL NOT NULL, starts INTEGER NOT NULL,
    late INTEGER NOT NULL
);
""",
    # Log of accepted requests, if the VRM has a standby; otherwise that is a store of its own.
    """
CREATE TABLE requests (
    number INTEGER PRIMARY KEY, at_s REAL NOT NULL, method TEXT NOT NULL, request_id TEXT NOT NULL,
    message BLOB NOT NULL, answer BLOB NOT NULL
);
CREATE UNIQUE INDEX request_ids ON requests (request_id) WHERE request_id != '';
""",
    # Layouts of arrays that have changed, as messages; datastores that admit no new volumes.
    """
CREATE TABLE array_layouts (array TEXT PRIMARY KEY, layout BLOB NOT NULL);
CREATE TABLE closed_datastores (name TEXT PRIMARY KEY, reason TEXT NOT NULL);
""",
    # Shared volumes that are on their way to a VM, or from it.
    """
CREATE TABLE moving_shares (
    number INTEGER NOT NULL, place INTEGER NOT NULL, volume BLOB NOT NULL, state TEXT NOT NULL,
    vm_number INTEGER NOT NULL, PRIMARY KEY (number, place, vm_number)
);
""",
    # Losses of hosts with their black boxes, as messages.
    """
CREATE TABLE black_boxes (number INTEGER PRIMARY KEY, host TEXT NOT NULL, copy BLOB NOT NULL);
""",
    # Resumes: VMs that operators have paused, VMs that a resume has yet to start, and its event.
    """
ALTER TABLE vms ADD COLUMN paused INTEGER NOT NULL DEFAULT 0;
CREATE TABLE resumed_vms (
    vm_number INTEGER PRIMARY KEY, paused INTEGER NOT NULL DEFAULT 0,
    started INTEGER NOT NULL DEFAULT 0
);
CREATE TABLE resume_events (severity TEXT NOT NULL, message TEXT NOT NULL);
""",
    # Hosts that operators have added or removed, as messages. A removed host keeps its row.
    """
CREATE TABLE host_changes (number INTEGER PRIMARY KEY, change BLOB NOT NULL);
""",
    # Rolling maintenance, as messages, by the numbers of their tasks.
    """
CREATE TABLE rolls (number INTEGER PRIMARY KEY, roll BLOB NOT NULL);
""",
    # Tasks that have failed for lack of room.
    """
ALTER TABLE tasks ADD COLUMN lacks_room INTEGER NOT NULL DEFAULT 0;
""",
    # Waits of VMs, as messages, each with the number of its last change.
    """
CREATE TABLE waits (
    number INTEGER PRIMARY KEY, changed INTEGER NOT NULL, is_open INTEGER NOT NULL,
    wait BLOB NOT NULL
);
CREATE INDEX waits_by_change ON waits (changed);
""",
    # Facts that only the texts of events and tasks had.
    """
ALTER TABLE events ADD COLUMN about TEXT NOT NULL DEFAULT '';
ALTER TABLE events ADD COLUMN vm_name TEXT NOT NULL DEFAULT '';
ALTER TABLE migrations ADD COLUMN gives_way INTEGER NOT NULL DEFAULT 0;
""",
    # Changes of services, as the gateway has reported them.
    """
CREATE TABLE service_changes (
    number INTEGER PRIMARY KEY, name TEXT NOT NULL, at_s REAL NOT NULL, state TEXT NOT NULL
);
CREATE INDEX changes_by_service ON service_changes (name, at_s);
""",
    # Datastores that were chosen for the local volumes of a migration.
    """
ALTER TABLE migrations ADD COLUMN datastores TEXT NOT NULL DEFAULT '';
""",
    # Outages that began before the loss of a host.
    """
ALTER TABLE failovers ADD COLUMN is_backdated INTEGER NOT NULL DEFAULT 0;
ALTER TABLE pairs ADD COLUMN down_s REAL;
""",
    # Starts that were given up, each with the array that did not answer.
    "ALTER TABLE vms ADD COLUMN given_up_for TEXT NOT NULL DEFAULT '';",
    # Obstacles of all kinds in place of lacks_room, and guests that were stopped by force.
    """
ALTER TABLE tasks ADD COLUMN obstacle TEXT NOT NULL DEFAULT '';
ALTER TABLE tasks ADD COLUMN forced_stops TEXT NOT NULL DEFAULT '';
UPDATE tasks SET obstacle = 'room' WHERE lacks_room;
""",
    # FT takeovers.
    """
CREATE TABLE takeovers (
    number INTEGER PRIMARY KEY, vm_number INTEGER NOT NULL, vm_name TEXT NOT NULL,
    from_host TEXT NOT NULL, to_host TEXT NOT NULL, cause TEXT NOT NULL, at_s REAL NOT NULL,
    paused_s REAL
);
""",
    # Restarts from copies of local volumes.
    """
ALTER TABLE failovers ADD COLUMN copy_every_s REAL NOT NULL DEFAULT 0;
ALTER TABLE failovers ADD COLUMN copy_age_s REAL;
""",
    # Alarms that were cleared while their cause persists.
    "ALTER TABLE alarms ADD COLUMN returns INTEGER NOT NULL DEFAULT 0;",
    # CPU generation with which each VM was powered on.
    "ALTER TABLE vms ADD COLUMN started_cpu TEXT NOT NULL DEFAULT '';",
)
