"""Small datacenter whose faults are forecast, and its present state."""

from __future__ import annotations

from pathlib import Path

from cluster.api.operations.present_state import read
from cluster.files import datacenter as datacenter_file
from cluster.tools.fault_forecast.present import ActiveFault, Present, present
from fusion.spec import Datacenter
from tests.support.worlds.site import Site, serve_power_control

FILE = """
datacenter: shop
hosts:
  - {name: "cna-{}", count: 5, cores: 8, mhz: 2600, memory: 64GiB}
storage: {arrays: [{name: san-1, datastores: [{name: gold, capacity: 2TiB}]}]}
networks: {}
vms:
  - {name: "web-{}", count: 5, vcpus: 1, mhz: 2000, memory: 4GiB, boot: 4s}
  - {name: "db-{}", count: 5, vcpus: 1, mhz: 2000, memory: 8GiB, boot: 6s}
clients: [{vms: ["web-{}", "db-{}"], every: 500ms}]
services: [{name: shop, needs: [{any: "web-*"}, {all: "db-*"}]}]
"""


def datacenter(folder: Path, text: str = FILE) -> Datacenter:
    file = folder / "shop.yaml"
    file.write_text(text, encoding="utf-8")
    return datacenter_file.load(str(file))


def read_site(there: Site, *active: ActiveFault) -> Present:
    """Return the present state of a simulated datacenter, read as that of a running one is."""
    launched = there.world.datacenter
    serve_power_control(there.world)
    network = there.world.network("operator")
    switched, guests = launched.network is not None, there.world.guests.record
    reading = there.world.run(read(network, switched=switched, guests=guests))
    return present(launched, reading, active)
