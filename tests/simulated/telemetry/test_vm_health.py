"""All views take the VRM's word on which VMs should be running, and which of them are down."""

import csv
import json
from functools import partial
from unittest.mock import Mock

import pytest

from cluster import Datacenter
from cluster.api.operations.outage_accounts import clients_with_gaps, read_accounts
from cluster.cli.sim.summary import _states
from cluster.cli.terminal.health import outage_lines
from cluster.cli.terminal.tables import vm_phrase
from cluster.files.datacenter import load
from cluster.simulated.runs.meter import Meter
from cluster.telemetry.state_history.frames import unpacked
from cluster.telemetry.state_history.history_file import FRAMES, TABLES, HistoryFile
from cluster.telemetry.state_history.states import VmDisplayState
from cluster.tools.console.catalog import read
from cluster.tools.console.final_frames import FinalFrames
from fusion.errors import FusionError, InvalidInput
from fusion.health.accounts.words import BY_OPERATOR
from tests.released.interfaces import DATA
from tests.support.monitoring.page_values import needs_node, page_values
from tests.support.monitoring.read_metrics import WorldMetrics, values
from tests.support.worlds.simulations import simulate

VM = {"vcpus": 1, "memory": "12GiB", "boot": "2s"}
TIGHT = {
    "hosts": [{"name": "h{}", "count": 2, "cores": 16, "memory": "32GiB"}],
    "vms": [VM | {"name": "a{}", "count": 4, "initial_host": ["h1", "h1", "h2", "h2"]}],
}
SWITCHED = TIGHT | {
    "networks": {"port_groups": [{"name": "office", "vlan": 10}]},
    "vms": [TIGHT["vms"][0] | {"nics": [{"port_group": "office"}]}],
}


def healths(dc):
    return {vm.name: vm.health for vm in dc.vms}


def test_a_vm_without_room_is_waiting_and_counts_towards_the_total(tmp_path):
    (tmp_path / "dc.yaml").write_text(json.dumps(TIGHT))
    with simulate(load(str(tmp_path / "dc.yaml"))) as dc:
        metrics = WorldMetrics(dc)
        dc.vms.create("off", memory="12GiB")
        dc.fault("host_crash", "h1")
        dc.run(40)
        listed = [vm_phrase(vm) for vm in dc._driver.read(lambda it: it.vms())]
        assert listed == ["waiting", "waiting", "running", "running", "stopped"]
        assert (dc.vms["a1"].state, dc.vms["a1"].health) == ("stopped", "waiting")
        assert [(it.vms_up, it.vms_down) for it in dc.clusters] == [(2, 2)]
        counts = values(metrics.of("vrm"), "fusion_vrm_vms_by_health", "health")
    assert {key: n for key, n in counts.items() if n} == {"up": 2, "waiting": 2, "at-rest": 1}


@pytest.mark.parametrize(
    ("fault", "targets", "down"),
    [("wrong_vlan", ["a1"], {"a1"}), ("uplink_down", ["h1.eth0"], {"a1", "a2"})],
)
def test_an_unreachable_vm_is_down_without_clients(fault, targets, down):
    with Datacenter.simulate(SWITCHED) as dc:
        with dc.fault(fault, *targets):
            dc.run(10)
            assert {vm for vm, health in healths(dc).items() if health == "unreachable"} == down
            status = dc.status()
            assert (status.health.level, {it.name for it in status.accounts}) == ("outage", down)
        dc.run(10)
        assert set(healths(dc).values()) == {"up"}
        assert not dc.status().accounts
        assert {it.name: it.lost_s for it in dc.outages()} == pytest.approx(
            dict.fromkeys(down, 10), abs=2
        )


@needs_node
def test_the_page_looks_up_peaks_and_totals_and_gives_a_stopped_vm_no_host(tmp_path):
    with Datacenter.simulate(SWITCHED) as dc:
        dc.vms["a4"].stop(mode="force")
        for vms, lasts_s in ((["a1"], 5), (["a1", "a2"], 12)):
            with dc.fault("wrong_vlan", *vms):
                dc.run(lasts_s)
                during_s = dc.now - 1
            dc.run(6)
        lost_s = {it.name: it.lost_s for it in dc.outages()}
        dc.write_run(tmp_path / "run")
        during, end = page_values(tmp_path / "run", [during_s, dc.now])
    assert (during["running"], during["affected"], during["now"]) == (1, 2, 2)
    assert (during["vms"]["a1"], during["vms"]["a4"]) == (["unreachable", "h1"], ["stopped", None])
    assert (end["now"], end["most"], end["faults"]) == (0, 2, 2)
    assert end["lost"] == pytest.approx(sum(lost_s.values()), abs=0.01)
    assert end["back"] == end["longest"] == pytest.approx(lost_s["a2"], abs=0.01)
    with (tmp_path / "run" / "hosts.csv").open(encoding="utf-8") as file:
        rows = [row for row in csv.DictReader(file) if row["cpu_capacity_mhz"]]
    peak = max(float(row["cpu_demand_mhz"]) / float(row["cpu_capacity_mhz"]) for row in rows)
    assert end["fullest"] == pytest.approx(peak, abs=0.01)


@needs_node
def test_an_older_record_gets_its_peaks():
    record = DATA / "record-9de41679"
    counts = json.loads((record / TABLES).read_text("utf-8"))["counts"]
    assert [row[0] for row in read(record).document["counts"]] == [row[0] for row in counts]
    (end,) = page_values(record, [counts[-1][0]])
    assert end["fullest"] > 0


def test_a_vm_whose_start_was_refused_is_not_meant_to_run():
    with Datacenter.simulate(TIGHT) as dc:
        big = dc.vms.create("big", memory="12GiB")
        with pytest.raises(FusionError):
            big.start()
        assert big.health == "at-rest"


def test_a_port_that_the_file_closes_to_users_is_no_outage():
    networks = SWITCHED["networks"] | {"mirrors": [{"name": "tap", "sources": "a2", "to": "a1"}]}
    with Datacenter.simulate(SWITCHED | {"networks": networks}) as dc:
        dc.run(5)
        assert "mirror-only" in {port.state for port in dc.net.ports}
        assert set(healths(dc).values()) == {"up"}
        assert not dc.status().accounts


@needs_node
def test_a_forced_stop_ends_the_outage_of_a_hung_guest_in_the_record(tmp_path):
    with Datacenter.simulate(TIGHT) as dc:
        dc.fault("guest_hang", "a1")
        dc.run(8)
        assert (dc.vms["a1"].health, [it.vms_up for it in dc.clusters]) == ("down", [3])
        dc.vms["a1"].stop(mode="force")
        dc.run(15)
        (outage,) = dc.outages()
        dc.write_run(tmp_path / "run")
        (end,) = page_values(tmp_path / "run", [dc.now])
    assert (end["now"], end["lost"]) == (0, pytest.approx(outage.lost_s, abs=0.01))


@needs_node
def test_the_vms_of_a_crashed_host_are_never_shown_as_running(tmp_path):
    with Datacenter.simulate(TIGHT) as dc:
        dc.fault("host_crash", "h1")
        times_s = [dc.now + after_s for after_s in (1, 2, 3)]
        dc.run(5)
        dc.write_run(tmp_path / "run")
    assert {it["vms"]["a1"][0] for it in page_values(tmp_path / "run", times_s)} == {
        "not responding"
    }
    assert read(tmp_path / "run").document["facts"]["demand_peaks"]


def test_lists_read_only_the_clients_that_may_show_an_outage():
    with Datacenter.simulate(SWITCHED | {"clients": [{"vms": "all", "every": "1s"}]}) as dc:
        with dc.fault("wrong_vlan", "a2"):
            dc.run(8)
        dc.fault("guest_hang", "a1")
        dc.run(8)
        for suspected in (set(), {"a3"}):
            clients = dc._driver.read(partial(clients_with_gaps, suspected_vms=suspected))
            assert {it.vm for it in clients} == {"a1", *suspected}
        (cluster,) = dc.clusters
        assert (cluster.vms_up, cluster.vms_down) == (3, 1)
        assert dc.clusters.to_dicts() == [cluster.to_dict()] == dc.status().clusters.to_dicts()


@needs_node
def test_only_chunks_with_an_outage_are_corrected(tmp_path):
    with Datacenter.simulate(SWITCHED | {"clients": [{"vms": "a1", "every": "1s"}]}) as dc:
        dc.run(70.3)
        with dc.fault("wrong_vlan", "a1"):
            dc.run(8)
        dc.run(70)
        dc.write_run(tmp_path / "run")
    file = HistoryFile(tmp_path / "run")
    chunk = Mock(wraps=file.chunk)
    final = FinalFrames(file.document, chunk)
    chunk.assert_called_once_with(1)
    whole = FinalFrames(file.document | {"facts": {}}, file.chunk)
    added = [row for row in final.document["counts"] if row not in whole.document["counts"]]
    assert len(final.document["counts"]) == len(whole.document["counts"]) + len(added)
    assert added  # the edges of the outage
    assert final.document["facts"]["demand_peaks"] == whole.document["facts"]["demand_peaks"]
    assert [final.chunk(it) for it in (0, 2)] == [whole.chunk(it) for it in (0, 2)]
    (account,) = final.document["tables"]["accounts"].values()
    times_s = [account[edge] + by_s for edge in ("began", "ended") for by_s in (-0.1, 0.1)]
    pages = page_values(tmp_path / "run", times_s)
    assert [(it["affected"], it["now"]) for it in pages] == [(0, 0), (1, 1), (1, 1), (0, 0)]


@needs_node
@pytest.mark.parametrize("order", ["stop", "pause"])
def test_a_vm_that_an_operator_has_stopped_is_not_down_although_it_has_a_client(order, tmp_path):
    with Datacenter.simulate(TIGHT | {"clients": [{"vms": "a1", "every": "1s"}]}) as dc:
        dc.run(3)
        getattr(dc.vms["a1"], order)()
        dc.run(15)
        assert (dc.vms["a1"].health, dc.status().health.level) == ("at-rest", "ok")
        assert not [*outage_lines(dc._driver.read(read_accounts))]
        dc.write_run(tmp_path / "run")
        (end,) = page_values(tmp_path / "run", [dc.now])
    assert (end["level"], end["affected"], end["now"], end["down"]) == ("ok", 0, 0, [])
    assert end["loss"].startswith("a1 has been stopped by an operator for")


@needs_node
def test_a_service_that_needs_a_stopped_vm_is_down_because_of_the_operator(tmp_path):
    with Datacenter.simulate(TIGHT | {"services": [{"name": "shop", "needs": ["a1"]}]}) as dc:
        dc.run(3)
        dc.vms["a1"].stop()
        dc.run(15)
        assert dc.status().health.summary == "shop is down"
        heading, _, estimate = outage_lines(dc._driver.read(read_accounts))
        assert ("a1" in heading, estimate.strip()) == (False, BY_OPERATOR)
        dc.write_run(tmp_path / "run")
        (end,) = page_values(tmp_path / "run", [dc.now])
    assert (end["level"], end["down"]) == ("outage", ["shop"])


@needs_node
def test_an_outage_leaves_the_vrms_other_marks_in_the_record(tmp_path):
    with Datacenter.simulate(SWITCHED | {"clients": [{"vms": "a1", "every": "1m"}]}) as dc:
        dc.run(15)
        with dc.fault("closed_port", "a1"):  # between two requests
            dc.run(10)
            during_s = dc.now - 2
        dc.run(8)
        dc.fault("host_crash", "h1")
        dc.run(5)
        dc.write_run(tmp_path / "run")
        (account,) = (it for it in dc.outages() if it.name == "a1")
        assert account.lost_s == pytest.approx(5, abs=1)
    (page,) = page_values(tmp_path / "run", [during_s])
    assert page["vms"]["a1"][0] == "unreachable"


def test_a_protected_vm_is_protected_again_as_soon_as_its_outage_ends(tmp_path):
    pay = VM | {"name": "pay", "fault_tolerance": True, "nics": [{"port_group": "office"}]}
    with Datacenter.simulate(SWITCHED | {"vms": [pay | {"memory": "1GiB"}]}) as dc:
        dc.run(10.3)
        with dc.fault("wrong_vlan", "pay"):
            dc.run(5)
        dc.run(5)
        dc.write_run(tmp_path / "run")
    run = read(tmp_path / "run")
    (account,) = run.document["tables"]["accounts"].values()
    after = (it for it in unpacked(run.chunk(0), 2) if it.time_s >= account["ended"])
    assert {it.vm_state[0] for it in after} == {VmDisplayState.PROTECTED}


def test_a_damaged_chunk_is_blamed_on_the_frames_file(tmp_path):
    with Datacenter.simulate(TIGHT) as dc:
        dc.fault("host_crash", "h1")
        dc.run(5)
        dc.write_run(tmp_path / "run")
    frames = tmp_path / "run" / FRAMES
    frames.write_bytes(b"\xff" * frames.stat().st_size)
    with pytest.raises(InvalidInput, match=f"{FRAMES} is damaged"):
        read(tmp_path / "run")


def test_the_summary_tells_waiting_vms_from_stopped_ones():
    with Datacenter.simulate(TIGHT) as dc:
        meter = Meter(dc._driver.world, 1000)
        dc.fault("host_crash", "h1")
        dc.run(60)
        (cluster,) = meter.clusters()
    assert cluster.vm_seconds_waiting == {"stopped": pytest.approx(cluster.vm_seconds["stopped"])}
    assert "waiting" in _states(cluster)
    assert "stopped" not in _states(cluster)


def test_a_booting_vm_has_its_load_in_frames(tmp_path):
    with Datacenter.simulate(TIGHT | {"vms": [VM | {"name": "a1", "boot": "4s"}]}) as dc:
        dc.vms["a1"].stop(mode="force")
        dc.vms["a1"].start()
        dc.write_run(tmp_path / "run")
    frames = unpacked(read(tmp_path / "run").chunk(0), 2)
    assert any(it.vm_load[it.vm_state == VmDisplayState.BOOTS].any() for it in frames)
