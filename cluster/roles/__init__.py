"""Parties of a datacenter. The same code runs live and simulated.

Roles are the distributed system itself: ``vrm`` manages, ``agent`` runs hosts, ``storage`` keeps
volumes, and ``gateway`` runs clients. These four never import each other; they exchange gRPC
messages, and reach time, network and disks only through ``cluster.runtime``. That lets a simulation
test the code that runs live. Start with ``vrm``. ``resume`` prepares the stores of all of them
while none runs.
"""
