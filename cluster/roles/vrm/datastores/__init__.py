"""Datastores that are created, expanded and deleted while the datacenter runs.

The datacenter file defines only the datastores of the launch. Later changes must leave the VRM and
the array in agreement, even if one of them crashes, so the array decides and the VRM stores its
answer. Start with ``procedure``. Moving volumes off a datastore belongs to
``cluster.roles.vrm.volumes``.
"""
