"""Measured loads of VMs in the exports of monitoring programs, for an imported inventory.

An inventory has the sizes of VMs, but not their load over time. That comes from monitoring
programs, each with its own layout, units and names of VMs. The readers convert all of them to
``readings``, and ``joining`` assigns these to the VMs of the inventory. Start with those two
modules.
"""
