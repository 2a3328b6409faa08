"""Traffic between VMs.

Requests between VMs make network faults visible as lost answers and higher latency. Hosts measure
these, and the VRM adds up their reports, so ``results`` and ``latencies`` have forms that can be
summed. Start with ``specification``, which has the pairs of VMs that exchange requests or bulk
data. The requests themselves are sent by ``cluster.roles.agent.traffic``.
"""
