"""Configuration of the distributed switch: ports, port groups, subnets and security groups.

A VM keeps its addresses and rules on whichever host it runs, so the network is configured in one
place. The VRM stores it in numbered revisions, from which hosts fetch the changes that they lack;
it forwards no traffic itself. Start with ``configuration``, then read ``distributed_switch`` and
``ports``.
"""
