"""Crash the database host, and measure the impact on the shop."""

from cluster import Datacenter

with Datacenter.simulate("tour", seed=7) as dc:
    db = dc.vms["db"]
    old = db.host
    assert old is not None
    with dc.fault("host_crash", old):
        took_s = dc.wait_until(lambda: db.state == "running" and db.host != old)
    dc.run("1m")
    print(f"{db} moved from {old} to {db.host} in {took_s:.0f} s")
    print(f"the shop was down for {dc.services['shop'].lost_s:.0f} s")
    print(f"{sum(client.lost or 0 for client in dc.clients.verify())} entries were lost")
    dc.write_run("run")  # for 'fusion console run' and 'fusion replay run'
