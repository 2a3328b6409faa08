"""Guest memory: page groups, their contents, and the writes of guests.

Migration, snapshots and overcommitment depend on the content of memory and on how fast a guest
writes it, but an emulator cannot store the memory of thousands of VMs. Pages are therefore counted
in groups, and their bytes are computed on demand (``content``). Start with ``layout``, then
``ram``; ``places`` covers overcommitted hosts.
"""
