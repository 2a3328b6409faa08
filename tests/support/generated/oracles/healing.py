"""The state of a datacenter after all faults have ended."""

from __future__ import annotations

import fnmatch
import math
import re

from cluster import Datacenter
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import ENDED
from cluster.simulated.invariants.storage.pools import unserved_vms
from fusion import spec
from fusion.settings.services import groups_of
from fusion.storage.pool_spec import Condition
from fusion.vms.states import vm_id
from tests.support.generated.bounds import ServiceBounds
from tests.support.generated.periods import within
from tests.support.generated.plans import Plan
from tests.support.generated.truth import Truth

#: Alarms about loads and room, of which the truth has nothing.
_OF_CAPACITY = ("-usage", "cluster.reserve", "drs.unbalanced", "vm.scaling", "host.swapping")
#: Alarms that last while their VM does not work.
_OF_STOPPED_VMS = ("vm.halted", "vm.failover.gave-up", "vm.failover.waits", "vm.guest-fault")
#: Words of a refusal by a host that lacks the local volumes of a VM.
_LOCAL = "'s local datastore "
#: Words of a start that has failed at an array.
_SILENT_ARRAY = "failed to open its volumes"
#: Words of a start that admission control has refused.
_NO_RESERVE = "would not have enough failover capacity"
_STAY_OFF = "already shut down stay off: "
#: Tasks that create VMs by an order, and may start them.
_CREATING = ("vm.create", "vm.clone", "template.deploy")
#: Orders and keys of the file after which a VM need not run.
_STOPPING_ORDERS = ("vm stop", "vm pause", "vm hibernate", "vm snapshot restore")
_STOPPING_KEYS = {"start", "ha", "hibernation", "on_guest_fault"}


def remains(dc: Datacenter, truth: Truth, plan: Plan) -> dict[str, list[str]]:
    """Return all that is still wrong, by oracle."""
    tasks, vms = dc.tasks.to_dicts(), dc.vms.to_dicts()
    # Failures and warnings of tasks are alarms until the next order.
    failed = {
        it["kind"] for it in tasks if it["status"] in ("failed", "succeeded") and it["reason"]
    }
    alarms = [it for it in dc.alarms.to_dicts() if it["name"] not in failed]
    # A creation whose start has failed has the alarm of that start.
    creations = {it["id"] for it in tasks if it["kind"] in _CREATING and it["status"] == "failed"}
    events = dc.events.to_dicts() if creations else ()
    reasons = {it["message"] for it in events if it["task"] in creations}
    alarms = [it for it in alarms if not (it["name"] == "vm.start" and it["message"] in reasons)]
    unstarted = {it["vm"] for it in dc.alarms.to_dicts() if _is_final_start(it, plan)}
    lost = {vm_id(it) for it in unserved_vms(truth.world, Condition.LOST)}
    unstarted.update(it["name"] for it in vms if it["id"] in lost)
    unstarted.update(vm for task in tasks for vm in left_off_by(task, truth))
    alarms = [it for it in alarms if not (it["name"] == "vm.start" and it["vm"] in unstarted)]
    vms = [it for it in vms if not (it["name"] in unstarted and it["state"] == "stopped")]
    return {
        "healed.tasks": [str(it) for it in tasks if it["status"] not in ENDED],
        "healed.vms": [
            f"{it['name']} is {it['state']}" for it in vms if not _is_right(it, dc, truth, plan)
        ],
        "healed.alarms": [
            f"{it['name']}: {it['message']}" for it in alarms if not _has_cause(it, dc, truth, plan)
        ],
    }


def left_off_by(task: Row, truth: Truth) -> list[str]:
    """Return the guests that a failed host task has left off, and nobody has started since."""
    named = re.findall(r"[\w-]+", (task["reason"] or "").partition(_STAY_OFF)[2])
    if not named:
        return []
    afterwards = (task["ended_s"] + truth.error_s, math.inf)
    return [vm for vm in named if not within(truth.wanted_periods(vm), afterwards)]


def _is_final_start(alarm: Row, plan: Plan) -> bool:
    """Return whether ``alarm`` is of a start that nothing repeats: the only host with the VM's
    disks could not take it, an operator has ordered it while its array was silent, or the file has
    scheduled it for a time without a failover reserve.
    """
    if alarm["name"] != "vm.start":
        return False
    is_ordered = any(step.order == f"vm start {alarm['vm']}" for step in plan.script)
    is_scheduled = any(vm["name"] == alarm["vm"] and "created_at" in vm for vm in plan.file["vms"])
    return (
        _LOCAL in alarm["message"]
        or (is_ordered and _SILENT_ARRAY in alarm["message"])
        or (is_scheduled and _NO_RESERVE in alarm["message"])
    )


def lacks_memory(reason: str, plan: Plan) -> bool:
    """Return whether ``reason`` is a lack of memory, in a plan whose hosts are small."""
    are_small = any(host["memory"] == "12GiB" for host in plan.file["hosts"])
    return are_small and ("lack memory" in reason or "(memory: " in reason)


def _is_right(vm: Row, dc: Datacenter, truth: Truth, plan: Plan) -> bool:
    name = vm["name"]
    if vm["state"] == "running":
        if name in truth.now.working:
            return True
        return name in truth.now.running and (_is_left(name, plan) or _is_held(name, dc, truth))
    if name in truth.now.running:
        return name in truth.now.elsewhere
    # A VM that was off at a failover stays off at the other site, and this one has its copy.
    rests = vm["state"] in ("stopped", "paused", "hibernated") or vm.get("copy", False)
    return rests and (_may_rest(name, plan) or bool(dc.vms[name].show().given_up_for))


def _is_left(vm: str, plan: Plan) -> bool:
    written = next((it for it in plan.file["vms"] if it["name"] == vm), {})
    usual = "restart" if plan.file.get("platform") == "none" else "leave"
    return written.get("on_guest_fault", usual) == "leave"


def _is_held(vm: str, dc: Datacenter, truth: Truth) -> bool:
    """No response ends a timeout, since the host does not notice it. A wait ends with its needs."""
    shown = dc.vms[vm].show()
    if shown.guest_fault == "awaits_needs":
        return not all(fnmatch.filter(truth.now.working, need) for need in shown.boot_needs)
    return shown.guest_fault in ("disk_timeout", "missed_needs")


def _may_rest(vm: str, plan: Plan) -> bool:
    written = next((it for it in plan.file["vms"] if it["name"] == vm), None)
    orders = [it.order for it in plan.script if vm in it.order]
    return (
        written is None  # a clone, which need not be started
        or not _STOPPING_KEYS.isdisjoint(written)
        or any(cluster.get("ha") is False for cluster in plan.file.get("clusters", ()))
        or any(order.startswith(_STOPPING_ORDERS) for order in orders)
        # It is stopped at its time, and deleted only once it has left its group.
        or ("deleted_at" in written and any(order.startswith("site protect") for order in orders))
    )


def _lacks_controller(alarm: Row, truth: Truth) -> bool:
    pool = truth.world.datacenter.pools.get(alarm["object"])
    return bool(pool) and any(vm not in truth.now.working for _, vm in pool.controllers)


def overloads_site_link(datacenter: spec.Datacenter) -> bool:
    """Return whether the file's replicated VMs write more than copies can carry."""
    patterns = [it for group in datacenter.site_groups for it in group.vms]
    vms = (it.spec for it in datacenter.vms)
    copied = (vm for vm in vms if any(fnmatch.fnmatchcase(vm.name, it) for it in patterns))
    bytes_s = sum(load.works.written_bytes_s for vm in copied for _, _, load in vm.disk_loads())
    return 8 * bytes_s > datacenter.second_site.line.copy_bps


def _has_cause(alarm: Row, dc: Datacenter, truth: Truth, plan: Plan) -> bool:
    name, datacenter = alarm["name"], truth.world.datacenter
    if name in ("vm.start", "vm.unprotected") and lacks_memory(alarm["message"], plan):
        return True
    if name in _OF_STOPPED_VMS:
        return alarm["vm"] not in truth.now.working
    if name in ("datastore.degraded", "datastore.blocked") and _lacks_controller(alarm, truth):
        return True
    if name.startswith("service."):
        groups = groups_of(alarm["object"], datacenter.services)
        lacks_vms = any(not truth.now.reachable.issuperset(group.vms) for group in groups)
        return lacks_vms or not ServiceBounds(truth, alarm["object"]).has_all_it_needs()
    if name.startswith("guest-cluster."):
        return any(not truth.now.working.issuperset(it.members) for it in datacenter.clients)
    if name == "vrm.management-down":  # as after the loss of the volumes of all its VMs
        return truth.now.working.isdisjoint(datacenter.manager.vms) and bool(datacenter.manager.vms)
    if name in ("datastore.lost", "site.copy-late"):
        lags = name == "site.copy-late" and overloads_site_link(datacenter)
        return lags or any(step.fault == "disk_loss" for step in plan.script)
    if name == "vm.copy-failed":
        reshapes = any(
            re.search("volume (attach|migrate)|--linked", step.order) for step in plan.script
        )
        return reshapes or any(step.fault == "disk_loss" for step in plan.script)
    if name == "datastore.degraded":
        in_use = {it["name"] for it in dc.hosts.to_dicts() if it["state"] == "normal"}
        return not in_use.issuperset(datacenter.pools[alarm["object"]].hosts)
    if name == "mirror.incomplete":
        hosts = {it["name"]: it["host"] for it in dc.vms.to_dicts()}
        return hosts.get("web-1") is None or hosts.get("web-1") != hosts.get("db-1")
    if name == "vm.unprotected":
        lacks_place = _has_no_host_left(alarm, dc, plan) or _has_no_rack_left(alarm, dc)
        return alarm["vm"] not in truth.now.working or lacks_place
    if name == "site.overtaken":
        return any(it.order.startswith("site fail-over") for it in plan.script)
    return name.endswith(_OF_CAPACITY)


def _has_no_host_left(alarm: Row, dc: Datacenter, plan: Plan) -> bool:
    """Return whether an operator has taken the last host out of use that could have a standby.

    Spare hosts are kept for restarts, and take none.
    """
    admissions = (cluster.get("admission") or {} for cluster in plan.file.get("clusters", ()))
    spares = {host for admission in admissions for host in admission.get("hosts", ())}
    in_use = {it["name"] for it in dc.hosts.to_dicts() if it["state"] == "normal"}
    is_ordered = any(step.order.startswith("host ") for step in plan.script)
    return is_ordered and in_use - spares <= {dc.vms[alarm["vm"]].host}


def _has_no_rack_left(alarm: Row, dc: Datacenter) -> bool:
    """Return whether the rule across racks leaves no host for a standby, as after a removal."""
    rack_of = {it["name"]: it["rack"] for it in dc.hosts.to_dicts()}
    host_of = {it["name"]: it["host"] for it in dc.vms.to_dicts() if it["name"].startswith("web-")}
    own = host_of.pop(alarm["vm"], None)
    taken = {rack_of.get(host) for host in host_of.values()}
    is_full = all(rack in taken for host, rack in rack_of.items() if host != own)
    return "web-* must be in different racks" in alarm["message"] and is_full
