"""Storage array: the role that holds volumes and decides which host may write them.

Hosts and the VRM can lose contact with each other, so the array decides on ownership: it refuses
writes and renewals of an old epoch. The rules are in ``fusion.storage``; controllers here keep that
model in step with a database, and services offer it by gRPC. Start with ``array``, then
``controller``.
"""
