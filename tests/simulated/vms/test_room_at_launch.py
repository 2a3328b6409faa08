"""Validation reports exactly the VMs that find no room at the launch."""

from __future__ import annotations

from dataclasses import replace

from hypothesis import given, settings
from hypothesis import strategies as st

from cluster.simulated.runs.run import RunRequest, run
from fusion.policy.launch import place_launch
from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import (
    GIB,
    Admission,
    AdmissionKind,
    ArraySpec,
    ClusterSpec,
    CpuQos,
    Datacenter,
    DatastoreSpec,
    HostSpec,
    Placement,
    PlannedVm,
    VmSpec,
    Vnic,
    VolumeSpec,
)
from tests.support.worlds.vrm_world import datacenter, host, vm

CLUSTERS = ("a", "b")
SAN = ArraySpec("san-1", (DatastoreSpec("ds-1", 1000 * GIB),))
VOLUME = VolumeSpec("ds-1", "san-1", GIB)

placements = st.sampled_from(Placement)
memory = st.sampled_from([1, 2, 3, 5, 8])


@st.composite
def hosts(draw: st.DrawFn) -> list[HostSpec]:
    """Draw two to five hosts, of which the first two are in different clusters."""
    networks = st.sampled_from([(), ("lan",), ("lan", "dmz")])
    return [
        replace(
            host(f"cna-{n}", cluster=CLUSTERS[n % 2], gib=draw(st.sampled_from([8, 16]))),
            networks=draw(networks),
            start=draw(st.sampled_from([True, True, True, False])),
        )
        for n in range(draw(st.integers(2, 5)))
    ]


@st.composite
def vms(draw: st.DrawFn, there: list[HostSpec]) -> list[PlannedVm]:
    """Draw three groups of VMs, some of which are bound to hosts."""
    planned = []
    for group in range(3):
        cluster = draw(st.sampled_from(CLUSTERS))
        members = [each.name for each in there if each.cluster == cluster]
        cpu = CpuQos(2000, reservation_mhz=draw(st.sampled_from([0.0, 0.0, 1500.0])))
        spec: VmSpec = replace(
            vm("", cluster=cluster, gib=draw(memory), boot_s=0.0, cpu=cpu),
            vnics=draw(st.sampled_from([(), (), (Vnic("lan"),), (Vnic("dmz"),)])),
            pinned_to=draw(st.sampled_from(["", "", members[0]])),
            volumes=(VOLUME,),
        )
        start = draw(st.sampled_from([True, True, True, False]))
        initial_host = draw(st.sampled_from(["", "", members[-1]]))
        planned += [
            PlannedVm(replace(spec, name=f"vm-{group}-{n}"), f"group-{group}", start, initial_host)
            for n in range(draw(st.integers(1, 8)))
        ]
    return planned


@st.composite
def datacenters(draw: st.DrawFn) -> Datacenter:
    there = draw(hosts())
    members = [each.name for each in there if each.cluster == "a"]
    spare = Admission(AdmissionKind.SPARE_HOSTS, spare_hosts=(members[-1],))
    admission = spare if len(members) > 1 and draw(st.booleans()) else Admission()
    pair = Rule("pair", RuleKind.TOGETHER, draw(st.sampled_from([("vm-0-[01]", "vm-1-0"), ("-",)])))
    clusters = (
        # Spare hosts accept no VMs without HA either; no other VM is refused.
        ClusterSpec("a", draw(placements), ha=False, admission=admission, rules=(pair,)),
        ClusterSpec("b", draw(placements), rules=(pair,)),
    )
    found = datacenter(there, draw(vms(there)), *clusters)
    return replace(found, arrays=(SAN,), heartbeat_interval_s=1.0)


@settings(max_examples=30, deadline=None)
@given(datacenters())
def test_vms_without_room_are_those_that_never_run(found: Datacenter) -> None:
    foreseen = place_launch(found, {}).why_none
    outcome = run(RunRequest(found, 12.0))
    assert outcome.sound
    assert {name: group.why for group in outcome.never_ran for name in group.vms} == foreseen
