"""Edits that let a pool serve its volumes without the hosts that an experiment takes away."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.files.datacenter.schema.values import listed
from cluster.tools.remedies.changes import FileChange
from cluster.tools.remedies.edits import Edit, Weakness, new_hosts
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.policy.rules import matches

#: Absent hosts for which pools are usually built, at most.
_MOST_ABSENT = 2


def enlarge_pool(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    datacenter = weakness.datacenter
    name = weakness.wait.subject
    for place in file.named_entries(("storage", "pools"), [name]):
        pool = datacenter.pools[name]
        absent = len((weakness.fault_targets | weakness.ordered_hosts).intersection(pool.hosts))
        if not 0 < absent <= _MOST_ABSENT:
            return
        voters = 2 * absent + 1
        copies = max(pool.copies, pool.minimum + absent)
        lacking = max(voters, copies) - len(pool.hosts)
        changes: list[FileChange] = []
        added: list[str] = []
        if lacking > 0:
            cluster = next(host.cluster for host in datacenter.hosts if host.name in pool.hosts)
            changes, added = new_hosts(file, datacenter, cluster, weakness.fault_targets, lacking)
        patterns = listed(file.at((*place, "hosts")))
        if unmatched := [host for host in added if not matches(patterns, host)]:
            changes.append(FileChange(place, "hosts", [*patterns, *unmatched]))
        if copies > pool.copies:
            changes.append(FileChange(place, "copies", copies))
        if pool.striped and len(pool.monitors) < voters:
            monitors = list(dict.fromkeys((*pool.monitors, *pool.hosts, *added)))
            changes.append(FileChange(place, "monitors", monitors[:voters]))
        yield Edit(f"a pool of {len(pool.hosts) + len(added)} hosts with {copies} copies", changes)
