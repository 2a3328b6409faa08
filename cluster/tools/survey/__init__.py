"""Survey: which failures break services, found by simulating them all.

An experiment tests a failure that somebody has thought of. A survey lists the parts that can fail,
simulates their failures alone and in pairs, and estimates the downtime of a year from the results.

Start with ``survey``. It takes the failures from ``analysis``, orders them by ``costs``, and tries
them in ``simulation``. ``findings`` and ``yearly`` evaluate the trials, ``result`` has the outcome
as plain data, and ``terminal`` and ``report`` show it. ``designs`` puts several quick surveys side
by side.
"""
