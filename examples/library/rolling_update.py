"""Reboot all hosts one at a time, and stop as soon as a service is affected."""

from cluster import Datacenter, Host, Refused, TaskFailed


def update(host: Host) -> None:
    host.enter_maintenance()
    host.reboot()
    host.exit_maintenance(bring_back=True)


with Datacenter.simulate("demo") as dc:  # or .connect("demo"), after 'fusion up'
    for host in dc.hosts:
        if suffering := [service.name for service in dc.services if service.state != "up"]:
            raise SystemExit(f"stopped before {host}: {', '.join(suffering)}")
        began_s = dc.now
        try:
            update(host)
        except (Refused, TaskFailed) as reason:
            print(f"{host} skipped: {reason}")
        else:
            print(f"{host} updated in {dc.now - began_s:.0f} s")
    print(f"{len(dc.migrations)} migrations, {len(dc.failovers)} failovers")
