"""Services of the datacenter file: their states, and alarms about those that are down.

A service here is a set of VMs that answer users together, not an interface of gRPC. A running VM
may still be unreachable, so the state of a service follows from the answers that its VMs give.
The gateway measures them; ``watch`` keeps its reports.
"""
