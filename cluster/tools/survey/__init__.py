"""Survey: which failures break services, found by simulating them all.

An experiment tests a failure that somebody has thought of. A survey lists the parts that can fail,
simulates their failures alone and in pairs, and estimates the downtime of a year from the results.
Start with ``survey``, then read ``failures``, ``trials`` and ``weak_spots``.
"""
