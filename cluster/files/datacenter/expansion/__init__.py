"""Expansion of the groups of a datacenter file to single hosts, VMs and settings.

People write groups with counts, name patterns and defaults, while the model needs a complete
specification of each object. This package converts the first form to the second, ``fusion.spec``.
Start with ``plan``, which has the groups with their references resolved, and then read
``expansion``.
"""
