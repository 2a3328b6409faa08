"""Invariants of guest clusters: acknowledged entries stay, and in the end one member is active."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice

from cluster.roles.gateway.inspection import Acknowledged
from cluster.roles.storage.inspection import ArrayInspection
from cluster.roles.storage.store import Write
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from cluster.simulated.invariants.acknowledgements import Acknowledgements
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.availability.guest_clusters.roles import Role
from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.base.volume_id import VolumeId
from fusion.errors import NotFound
from fusion.spec import Datacenter
from fusion.vms.guest.ledger import EntrySet


class ClusterEntries(Invariant):
    """An entry is written before a member acknowledges it, and no member overwrites it.

    Writes are followed; the volume is read whenever its array has restarted, and at the end.
    """

    name = "guest clusters keep their entries"

    def __init__(self) -> None:
        self._position = 0
        self._facts: dict[str, ArrayInspection] = {}
        self._written = EntrySet()  # entries contain the names of their clients
        self._acknowledged: dict[VolumeId, dict[str, Acknowledgements]] = {}  # by client
        self._volumes: dict[str, VolumeId] = {}  # by guest cluster

    def applies(self, datacenter: Datacenter) -> bool:
        return bool(datacenter.guest_clusters)

    def check(self, scene: Scene, report: Report) -> None:
        for name, array in scene.world.arrays.items():
            facts = array.facts
            is_new = facts is not None and facts is not self._facts.get(name)
            if facts is not None and is_new and scene.world.array_process(name) is not None:
                self._facts[name] = facts
                facts.follow(self._note_writes)
                for volume in facts.shared():
                    self._written.update(facts.ledger(volume) or EntrySet())
                self._compare(scene, facts, report)
        self._note_acknowledged(scene, report)

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)
        for name, facts in self._facts.items():
            if scene.world.array_process(name) is not None:
                self._compare(scene, facts, report)

    def _note_writes(self, writes: Sequence[Write]) -> None:
        for write in writes:
            if write.attachment:  # the first block is a sign of life
                for block in write.blocks[1:]:
                    self._written.add(block.data)

    def _note_acknowledged(self, scene: Scene, report: Report) -> None:
        facts = scene.world.gateway.facts if scene.world.gateway is not None else None
        if facts is None or facts.position == self._position:
            return
        since, self._position = self._position, facts.position
        cluster_of = {client.name: client.vm for client in facts.clients if client.members}
        for one in facts.acknowledged(since):
            if one.client not in cluster_of:
                continue
            if not self._written.has(one.client, one.number):
                _report_missing(one, report)
            elif (volume := self._volume(scene, cluster_of[one.client])) is not None:
                of_client = self._acknowledged.setdefault(volume, {})
                if one.client not in of_client:
                    every_s = facts.interval_s(one.client)
                    of_client[one.client] = Acknowledgements(one.client, every_s)
                of_client[one.client].add(one)

    def _volume(self, scene: Scene, cluster: str) -> VolumeId | None:
        if cluster not in self._volumes and scene.facts is not None:
            try:
                self._volumes[cluster] = scene.facts.part(VolumeLog).find(cluster).id
            except NotFound:  # an operator has deleted it
                return None
        return self._volumes.get(cluster)

    def _compare(self, scene: Scene, facts: ArrayInspection, report: Report) -> None:
        """Check the volumes that an array has, unless an operator has replaced their content."""
        for volume, entries in self._acknowledged.items():
            there = facts.ledger(volume) if volume in facts.shared() else None
            if there is None:
                continue
            missing = [
                one for each in entries.values() for one in islice(each.missing_in(there), 1)
            ]
            if missing and str(volume) not in scene.world.replaced_volumes():
                _report_missing(min(missing, key=lambda one: (one.at_s, one.client)), report)


def _report_missing(one: Acknowledged, report: Report) -> None:
    report(
        one.client,
        text=f"entry {one.number} of client {one.client}, acknowledged at {one.at_s:.3f} s, is not "
        "on the volume of its guest cluster",
    )


class ClusterRoles(Invariant):
    """Once nothing has happened for the time of a takeover, one of the members that work is active
    and the others are standbys; in mode together, all are active.
    """

    name = "guest clusters settle their roles"

    def __init__(self) -> None:
        self._changed_s = 0.0

    def applies(self, datacenter: Datacenter) -> bool:
        return bool(datacenter.guest_clusters)

    def check(self, scene: Scene, report: Report) -> None:
        if scene.known_vms_changed and not len(scene.misplaced):
            self._changed_s = scene.now_s

    def finish(self, scene: Scene, report: Report) -> None:
        calm_s = scene.now_s - max(self._changed_s, scene.calm_since_s)
        agents = dict.fromkeys(agent for _, agent in scene.agents())
        members = [one for agent in agents if agent.members for one in agent.members.working()]
        role_of = {member.guest.copy.name: member.role for member in members}
        for cluster in scene.datacenter.guest_clusters:
            roles = {vm: role_of[vm] for vm in cluster.vms if vm in role_of}
            settled = calm_s >= cluster.silence_s + scene.datacenter.renewal_s
            if roles and settled and sorted(roles.values()) != _wanted(cluster, len(roles)):
                found = ", ".join(f"{vm} is {role}" for vm, role in roles.items())
                report(cluster.name, text=f"guest cluster {cluster.name} has not settled: {found}")


def _wanted(cluster: GuestClusterSpec, members: int) -> list[Role]:
    others = Role.ACTIVE if cluster.together else Role.STANDBY
    return [Role.ACTIVE, *[others] * (members - 1)]
