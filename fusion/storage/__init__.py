"""Model of a storage array: space, service times, and the right to write.

The array is the arbiter that keeps two instances of a VM from writing to the same disks. That rule
is in ``locks``, which is the place to start. ``volumes``, ``datastores`` and ``layers`` account for
space, and ``queue`` for time. Nothing here is durable: ``cluster.roles.storage`` adds the database
and the gRPC services.
"""
