"""Ledgers of guests, one on each volume: read back at a boot, kept in memory, written.

Clients append numbered entries to the ledger of a guest. An acknowledged entry that is missing
later is lost data, so ledgers measure every claim about failover and migration from outside.
``build.py`` lists the parts.
"""
