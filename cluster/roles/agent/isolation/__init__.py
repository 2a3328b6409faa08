"""Detection of isolation by a host, and its response.

A host that gets no answer from the VRM must find out which of the two is cut off, because a dead
VRM alone must never stop a VM. ``isolation`` calls peers and the arbiter for that, and
``peer_service`` answers such calls. The table of responses is
``fusion.policy.availability.isolation``.
"""
