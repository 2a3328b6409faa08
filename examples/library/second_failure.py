"""Crash a VM's host, then its new host while the VM is booting there, for several seeds.

An experiment file can't express this, because the second target depends on where the VM restarts.
"""

from cluster import Datacenter


def outage_s(seed: int) -> float:
    with Datacenter.simulate("demo", seed=seed) as dc:
        vm, began_s = dc.vms["web-01"], dc.now
        crashed: list[str | None] = [None]
        for _ in range(2):
            dc.wait_until(lambda: vm.host not in crashed)
            crashed.append(vm.host)
            dc.hosts[str(vm.host)].crash()
        dc.wait_until(lambda: vm.state == "running" and vm.host not in crashed)
        return dc.now - began_s


for seed in range(3):
    print(f"seed {seed}: web-01 is running again after {outage_s(seed):.1f} s")
