"""The running datacenter: seams, roles, and the worlds that they run in.

This package adds time, messages, processes and files to the pure model in ``fusion``. Each entry is
a layer, and imports point one way: from ``cli`` down to ``runtime``. Start with ``runtime``, whose
interfaces let the code in ``roles`` run unchanged in both worlds, ``live`` and ``simulated``.
"""
