"""Relocation of an estate: its VMs move to the hosts of another datacenter.

Before a platform is replaced, planners need to know whether every VM finds a host and a datastore
on the new one, and why some do not. This package computes that answer and moves nothing. Start with
``relocation``, which places the VMs wave after wave, and returns a ``result``.
"""
