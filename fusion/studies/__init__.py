"""Studies: a datacenter's days on arrays, without agents or messages.

Questions about energy, consolidation and capacity cover days and thousands of hosts, for which a
simulation of every message is too slow. A study keeps the datacenter as columns (``estate``), and
jumps from one change to the next. Start with ``engine``. Files are read, and reports are written,
by ``cluster.studies``.
"""
