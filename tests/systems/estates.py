"""Small files for the tests of this folder."""

TINY = """\
datacenter: tiny
hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
vms: [{name: db, vcpus: 1, memory: 2GiB, boot: 2s}]
clients: [{vms: all, every: 1s}]
services: [{name: records, needs: [{all: db}]}]
"""

HOST_DIES = """\
question: Are the records back within 3 s?
datacenter: tiny.yaml
duration: 3m
faults: [{kind: host_crash, at: 10s, lasts: 1m, targets: {host_of: db}}]
expectations: [service_lost_s of records <= 3s]
"""

LAST_HOST = """\
from fusion.policy.placement import Decision, fitting


class LastHost:
    def place(self, request, hosts):
        return Decision(hosts.names[fitting(request, hosts).nonzero()[0][-1]])
"""
