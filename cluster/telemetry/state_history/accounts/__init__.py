"""Accounts of outages in a state history: the tables ``waits`` and ``accounts``.

They are made while a run is sampled, from the same facts as those of ``fusion status`` and of
experiments. The rows have their words, so the page derives no cause. Start with ``tables``.
"""
