"""Networks of VMs: reachability, bandwidth, and the traffic between VMs.

The emulator sends no packets between VMs, so it computes the effect that a network would have.
``switching`` decides whether a packet arrives, ``shaping`` how much bandwidth a flow gets, and
``traffic`` describes the load. The modules beside them check settings, assign addresses and keep
counters. The gRPC connections between roles belong to ``cluster.runtime.network``.
"""
