"""Mirrors between VMs on one host, of which one moves later."""

from __future__ import annotations

from tests.support.networks.switched_datacenter import web_datacenter
from tests.support.networks.vrm_networks import with_cards
from tests.support.worlds.simulations import settle, simulate


def test_separated_vms_raise_an_alarm_until_they_are_together_again() -> None:
    with simulate(with_cards(web_datacenter())) as dc:

        def alarms() -> list[str | None]:
            return [alarm.object for alarm in dc.alarms.select(name="mirror.*")]

        source, probe = dc.vms["web-1"], dc.vms["web-2"]
        first = source.host
        if probe.host != first:
            probe.migrate(first)
        mirror = dc.net.mirrors.add(source, to=probe, direction="in", name="probe")
        dc.run(20.0)
        assert (mirror.problem, alarms()) == (None, [])

        other = next(host for host in dc.hosts if host.name != first)
        source.migrate(other)
        assert mirror.problem == f"port web-2.0 is on host {first}, but web-1.0 is on {other}"
        dc.wait_until(lambda: alarms() == ["probe"])
        dc.fault("vrm_crash").heal()
        settle(dc)
        probe.migrate(other)
        assert mirror.problem is None
        dc.wait_until(lambda: not alarms())

        probe.stop()
        assert mirror.problem is None  # a VM that is off gets nothing, wherever it was
        probe.delete()
        assert mirror.problem == "port web-2.0 no longer exists"
        dc.wait_until(lambda: alarms() == ["probe"])
        mirror.remove()
        dc.wait_until(lambda: not alarms())
