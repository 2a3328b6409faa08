"""The library: a datacenter of either world as a Python object.

Each request of an operator is written once, in ``operations``, as a coroutine over a
``Connection``. Commands, console and experiments await these. ``handles`` wraps them for programs
that are synchronous, and a driver in ``worlds`` runs them. Start with ``datacenter``.
"""
