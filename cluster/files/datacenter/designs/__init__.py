"""Designs: files with ``replaces``, which put the VMs of their base on other hardware.

The base is checked as a datacenter of its own, and ``flat`` makes one tree of it. ``carrying``
removes from that tree what belongs to the replaced parts, as the table in ``keys`` says. The design
then builds on the rest like any other file. ``fusion study --into`` uses ``carrying`` too, through
the package ``moves``. Start with ``design``.
"""
