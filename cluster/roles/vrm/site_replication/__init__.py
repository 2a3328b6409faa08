"""Copies of groups of VMs at another datacenter.

Disaster recovery needs a recent and consistent copy of each group at the other site. This package
makes and keeps such copies. It does not decide when to copy, or which site serves a group:
``cluster.roles.vrm.sites`` does that.

``GroupCopies`` in ``copies.py`` is the interface, at both datacenters:

- ``copy`` takes the volumes of all VMs of a group at one instant, and sends the peer what changed
  since the newest copy that both have. It returns once the peer has all of it. Until then, the peer
  keeps the copy before.
- ``newest`` returns the newest complete copy, with the instant of its content.
- ``take_over`` makes stopped VMs of the newest complete copy. The peer then refuses further copies.
- ``give_up`` does the opposite with stopped VMs, after which the peer can send copies back.
- ``clone`` makes temporary VMs of the newest complete copy, for tests of a recovery.
- ``release`` deletes the snapshots of a group that has ended here, until the peer has learnt that.
- ``drop`` deletes everything of a group, except for VMs that are served here.

The VMs of copies are in the inventory, in state *creating*: operators can only move their volumes
within an array.
"""
