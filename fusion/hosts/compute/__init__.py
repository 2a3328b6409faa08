"""Processors of hosts: their division among VMs, their speed, and their power draw.

VMs often demand more processor time than their host has. Reservations, shares and limits then
decide the part that each gets. The formula is in ``sharing``, for the VMs of many hosts at once.
``processors`` applies it as time passes; ``threads``, ``waking`` and ``memory_costs`` model further
reasons for a slow guest.
"""
