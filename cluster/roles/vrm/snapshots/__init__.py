"""Snapshots of VMs: records, orders, and requests to hosts and arrays.

A snapshot involves a host and possibly several arrays, and must end complete or leave nothing
behind. Clones and other capabilities read snapshots as their images, which ``references`` keeps
track of. Start with ``snapshots``, and continue with ``taking`` and ``restoring``.
"""
