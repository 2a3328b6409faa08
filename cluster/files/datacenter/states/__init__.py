"""Ordinary datacenter files for states: the resolved form that an export has.

Studies and moves work on the entries of a file, which a state no longer has. ``description`` writes
them anew, with one entry for each host and VM, and names what it cannot write. Start there.
"""
