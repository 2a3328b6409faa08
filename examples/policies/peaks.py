"""Peaks: judge hosts by their typical peak load, and move the most variable VMs first."""

import numpy as np


class Peaks:
    def limits(self, hosts):
        return 1 - 2 * hosts.deviation_mhz / hosts.cpu_mhz

    def ranks(self, vms, hosts):
        return -vms.deviation_mhz

    def costs(self, vms, hosts, rows):
        deviation = np.hypot(hosts.deviation_mhz[rows], vms.deviation_mhz[:, None])
        return (hosts.demand_mhz[rows] + 2 * deviation) / hosts.cpu_mhz[rows]
