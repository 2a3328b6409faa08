"""Requests of operators as coroutines over a ``Connection``, and their answers as rows of JSON.

They read no clock but that of the connection, so that they run in both worlds. A row is what both
``--json`` and ``to_dict()`` give.
"""
