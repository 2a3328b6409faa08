"""For each kind and condition of datastore, filters agree with fields, and answers with orders."""

from __future__ import annotations

import json
import re
from contextlib import contextmanager
from types import SimpleNamespace

import pytest

from cluster.files.datacenter import load
from tests.support.frontends.rest_client import connected
from tests.support.worlds.simulations import simulate, world_of

POOLS = ("ceph", "vsan", "fusionstorage")
TYPES = {"array": "advanceSan", "pair": "advanceSan", "local": "LOCALPOME"}
TYPES |= dict.fromkeys(POOLS, "DSWARE")


def file_with(kind):
    """Return a file with the datastore ``home``, and ``it`` of this kind."""
    storage = {"arrays": [{"name": "san", "datastores": [{"name": "home", "capacity": "1TiB"}]}]}
    if kind == "local":
        storage["local"] = [{"name": "it", "hosts": ["h1", "h2"], "capacity": "100GiB"}]
    elif kind in POOLS:
        storage["pools"] = [
            {"name": "it", "like": kind, "hosts": ["h1", "h2", "h3"], "disks": "100GiB"}
        ]
    else:
        storage["arrays"].append(
            {"name": "box", "datastores": [{"name": "it", "capacity": "100GiB"}]}
        )
        storage["standby"] = kind == "pair"
    host = {"cores": 8, "memory": "64GiB"}
    vm = {"vcpus": 1, "memory": "256MiB", "boot": "1s", "cluster": "main"}
    disk = {"size": "16MiB", "datastore": "home", "thin": False}
    return {
        "clusters": [{"name": "main"}, {"name": "far"}],
        "hosts": [
            {"name": "h{}", "count": 4, "cluster": "main", **host},
            {"name": "far-1", "cluster": "far", **host},
        ],
        "storage": storage,
        "vms": [{"name": "db", "initial_host": "h4", "volumes": [disk], **vm}],
    }


class Lab:
    """A simulated datacenter with a REST client. ``store`` is the datastore under test."""

    def __init__(self, dc, kind):
        self.dc = dc
        self.store = "it.h1" if kind == "local" else "it"
        self._world = world_of(dc)
        reached = SimpleNamespace(operator=self._world.network("operator"))
        self._client = self._world.run(connected(reached, self._world.datacenter))
        self._site = self.get("/service/sites")["sites"][0]["urn"]

    def urn(self, kind, name):
        return f"{self._site}:{kind}:{name}"

    def get(self, path):
        return self._world.run(self._client.get(path))

    def post(self, path, **body):
        return self._world.run(self._client.send("POST", path, json.dumps(body).encode())).json

    def listed(self, kind, query=""):
        return {each["urn"] for each in self.get(f"/{kind}{query}")[kind]}

    def succeeds(self, answer):
        """Return whether an order is carried out soon. A refusal has to help a REST client."""
        assert answer.get("errorCode") != "10000010"
        assert "--" not in re.sub("'fusion [^']*'", "", answer.get("errorDes", ""))
        for _ in range(10 if "taskUri" in answer else 0):
            if (status := self.get(answer["taskUri"])["status"]) in ("success", "failed"):
                return status == "success"
            self.dc.run(2)
        return False

    def new_volume(self, store, size_gb=1):
        store_urn = self.urn("datastores", store)
        answer = self.post("/volumes", quantityGB=size_gb, isThin=False, datastoreUrn=store_urn)
        assert self.succeeds(answer)
        return answer["urn"]

    def new_vm(self, store, location):
        disk = {"quantityGB": 1} | (
            {"datastoreUrn": self.urn("datastores", store)} if store else {}
        )
        return self.post("/vms", name="new", location=location, vmConfig={"disks": [disk]})

    def can_move(self, store, *volumes):
        moves = [{"volumeId": it, "dstDs": self.urn("datastores", store)} for it in volumes]
        return [
            it["result"] for it in self.post("/volumes/canMigratevol", volumes=moves)["volumes"]
        ]


@contextmanager
def lab_with(kind, folder):
    (folder / "lab.yaml").write_text(json.dumps(file_with(kind)), "utf-8")
    with simulate(load(str(folder / "lab.yaml"))) as dc:
        yield Lab(dc, kind)


CONDITIONS = {
    "healthy": lambda lab: None,
    "dead host": lambda lab: lab.dc.fault("host_crash", "h1"),
    "two dead hosts": lambda lab: lab.dc.fault("host_crash", "h[12]"),
    "lost disks": lambda lab: lab.dc.fault("disk_loss", "h[123]" if lab.store == "it" else "h1"),
    "maintenance": lambda lab: lab.dc.hosts["h1"].enter_maintenance(),
    "full": lambda lab: lab.dc.fault("full_datastore", lab.store),
    "evacuated": lambda lab: lab.dc.datastores[lab.store].evacuate(),
    "silent": lambda lab: lab.dc.fault("array_crash", lab.dc.datastores[lab.store].array),
}
ON_HOSTS_ONLY = ("two dead hosts", "lost disks")


def check_filters(lab, kind):
    stores = lab.get("/datastores")["datastores"]
    volumes = lab.get("/volumes")["volumes"]
    check_types(lab, kind, stores, volumes)
    check_status_filters(lab, stores)
    check_scopes(lab, stores, volumes)
    check_storage_units(lab, kind, stores)


def check_types(lab, kind, stores, volumes):
    types = {store["urn"]: store["storageType"] for store in stores}
    assert types[lab.urn("datastores", lab.store)] == TYPES[kind]
    assert all(volume["storageType"] == types[volume["datastoreUrn"]] for volume in volumes)
    others = {urn for urn, its in types.items() if its != TYPES[kind]}
    assert lab.listed("datastores", f"?exceptDatastoreType={TYPES[kind]}") == others


def check_status_filters(lab, stores):
    for query, status in [
        *((f"status={it}", it) for it in ("NORMAL", "ABNORMAL", "CREATING")),
        ("accessible=true", "NORMAL"),
        ("accessible=false", "ABNORMAL"),
    ]:
        shown = {store["urn"] for store in stores if store["status"] == status}
        assert lab.listed("datastores", f"?{query}") == shown


def check_scopes(lab, stores, volumes):
    hosts = lab.get("/hosts")["hosts"]
    for store in stores:
        assert lab.listed("hosts", f"?scope={store['urn']}") == set(store["hosts"])
    for key, scope in {(key, host[key]) for host in hosts for key in ("urn", "clusterUrn")}:
        members = {host["urn"] for host in hosts if host[key] == scope}
        reached = {store["urn"] for store in stores if members.intersection(store["hosts"])}
        assert lab.listed("datastores", f"?scope={scope}") == reached
        there = {volume["urn"] for volume in volumes if volume["datastoreUrn"] in reached}
        assert lab.listed("volumes", f"?scope={scope}") == there
        for store in stores if key == "clusterUrn" else ():
            answer = lab.post(f"{store['uri']}/action/ifconcluster", clusterUrn=scope)
            assert answer["ifConnectFlag"] == (store["urn"] in reached)


def check_storage_units(lab, kind, stores):
    for path, key in (("/storageunits", "suList"), ("/storageresources", "storeResInfoList")):
        last = lab.get(f"{path}?type={TYPES[kind]}")[key][-1]
        own = [store for store in stores if store["suName"] == last["name"]]
        assert last["status"] == min(store["status"] for store in own)
    connected_hosts = lab.get(f"{last['uri']}/querystorageresourcehosts")["hosts"]
    assert {it["urn"] for it in connected_hosts} == {urn for it in own for urn in it["hosts"]}


@pytest.mark.parametrize(
    ("kind", "condition"),
    [
        (kind, condition)
        for kind in TYPES
        for condition in CONDITIONS
        if kind in (*POOLS, "local") or condition not in ON_HOSTS_ONLY
    ],
)
def test_filters_agree_with_fields_and_answers_with_orders(kind, condition, tmp_path):
    with lab_with(kind, tmp_path) as lab:
        (of_vm,) = lab.listed("volumes")
        moves = [
            (lab.new_volume("home"), lab.store),
            (of_vm, lab.store),
            (lab.new_volume(lab.store), "home"),
        ]
        if kind == "local":
            moves.append((lab.new_volume(lab.store), "it.h2"))
        CONDITIONS[condition](lab)
        lab.dc.run(32)  # longer than any stall
        check_filters(lab, kind)

        for volume, store in moves:
            (can,) = lab.can_move(store, volume)
            path = f"/volumes/{volume.rpartition(':')[2]}/action/migratevol"
            moved = lab.post(path, datastoreUrn=lab.urn("datastores", store))
            assert can == lab.succeeds(moved), (volume, store, moved)
            if condition == "healthy":
                assert can == (kind != "local" or volume != of_vm)

        urn = lab.urn("datastores", lab.store)
        is_available = urn in lab.listed("datastores", "/queryavailabledatastore")
        if condition == "maintenance":  # the disks of the host work, but it starts no VM
            deployed = lab.post("/volumes", quantityGB=1, datastoreUrn=urn)
        else:
            deployed = lab.new_vm(lab.store, lab.urn("clusters", "main"))
        assert is_available == lab.succeeds(deployed)


def test_the_volumes_of_one_question_share_the_free_space(tmp_path):
    with lab_with("array", tmp_path) as lab:
        volumes = [lab.new_volume("home", size_gb) for size_gb in (60, 41, 40)]
        assert lab.can_move("it", *volumes) == [True, False, True]


def test_new_vms_start_at_their_location_with_disks_that_it_reaches(tmp_path):
    with lab_with("local", tmp_path) as lab:
        h2, h4 = lab.urn("hosts", "h2"), lab.urn("hosts", "h4")
        assert "errorCode" in lab.new_vm("it.h1", h2)
        assert len(lab.dc.vms) == 1
        shared = lab.new_vm("home", h4)
        assert lab.succeeds(shared)
        clone = lab.post(f"{shared['uri']}/action/clone", name="copy", location=h4)
        for made, host in ((shared, h4), (clone, h4), (lab.new_vm("it.h2", h2), h2)):
            assert lab.succeeds(made)
            vm = lab.get(made["uri"])
            assert (vm["hostUrn"], vm["isBindingHost"]) == (host, False)
        assert vm["vmConfig"]["disks"][0]["storageType"] == "LOCALPOME"


def test_a_clone_for_a_host_that_lacks_its_disks_is_refused_before_it_exists(tmp_path):
    with lab_with("local", tmp_path) as lab:
        source = lab.new_vm("it.h2", lab.urn("hosts", "h2"))
        assert lab.succeeds(source)
        answer = lab.post(
            f"{source['uri']}/action/clone", name="c", location=lab.urn("hosts", "h1")
        )
        assert "local to h2" in answer["errorDes"]
        assert len(lab.dc.vms) == 2


@pytest.mark.parametrize(("second", "is_possible"), [("it.h1", True), ("it.h2", False)])
def test_volumes_of_one_request_move_all_or_not_at_all(second, is_possible, tmp_path):
    with lab_with("local", tmp_path) as lab:
        db = lab.dc.vms["db"]
        db.stop("force")
        lab.dc.volumes.create("data", size="1GiB", datastore="home").attach(db)
        stores = [lab.urn("datastores", name) for name in ("it.h1", second)]
        moves = list(zip(sorted(lab.listed("volumes")), stores, strict=True))
        asked = [{"volumeId": volume, "dstDs": store} for volume, store in moves]
        disks = [{"volumeUrn": volume, "datastoreUrn": store} for volume, store in moves]

        assert lab.post("/volumes/canMigratevol", volumes=asked)["migrateResult"] == is_possible
        assert lab.succeeds(lab.post(f"/vms/{db.id}/action/migratevol", disks=disks)) == is_possible
        places = {each["datastoreName"] for each in lab.get("/volumes")["volumes"]}
        assert places == {"it.h1" if is_possible else "home"}


def test_a_disk_without_a_datastore_avoids_an_evacuated_one(tmp_path):
    with lab_with("array", tmp_path) as lab:
        lab.dc.datastores["home"].evacuate()
        assert lab.succeeds(lab.new_vm("", lab.urn("clusters", "main")))


def test_a_vm_moves_to_another_cluster_only_by_naming_a_host(tmp_path):
    with lab_with("array", tmp_path) as lab:
        uri, far = f"/vms/{lab.dc.vms['db'].id}", lab.urn("clusters", "far")
        refusal = lab.post(f"{uri}/action/migrate", location=far)
        assert "specify a host there" in refusal["errorDes"]
        assert lab.succeeds(lab.post(f"{uri}/action/migrate", location=lab.urn("hosts", "far-1")))
        vm = lab.get(uri)
        assert (vm["clusterUrn"], vm["hostName"], vm["status"]) == (far, "far-1", "running")


def test_refusals_name_options_only_in_whole_commands(tmp_path):
    with lab_with("local", tmp_path) as lab:
        vm = lab.new_vm("it.h1", lab.urn("hosts", "h1"))
        assert lab.succeeds(vm)
        migrate = f"{vm['uri']}/action/migrate"
        assert not lab.succeeds(lab.post(migrate, location=lab.urn("hosts", "h2")))
        assert not lab.succeeds(lab.post(migrate))
        assert not lab.succeeds(lab.post("/hosts/h1/action/enterMaintenanceMode"))
        lab.dc.fault("partition", "h1", planes="management")
        lab.dc.run(5)
        assert not lab.succeeds(lab.post("/hosts/h1/action/poweroff"))
