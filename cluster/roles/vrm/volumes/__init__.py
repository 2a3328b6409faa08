"""Volumes with an identity of their own: created alone, attached, detached and enlarged.

A volume can outlive its VM, move to another datastore, or be shared. Each such change involves the
VRM, an array and often a host, which must agree afterwards; ``audit`` checks that they do. Start
with ``orders`` and ``procedure``. Volumes that are created with a VM come from
``cluster.roles.vrm.vms.volumes``.
"""
