"""Model of the hosts of one process and their VMs.

One process may emulate many hosts, and a Python loop over their VMs would be too slow. So all VMs
are rows of one table, ``vm_table``, and advance together. Agents drive the model through ``fleet``,
which is the place to start; other readers get the read-only arrays of ``view``.
"""
