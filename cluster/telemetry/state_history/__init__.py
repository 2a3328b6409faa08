"""State history: the states of a datacenter over time, for the console and recorded runs.

The console shows any past second of a live or a simulated datacenter, which needs a compact record
in one format. Each sample has a frame, with a few bytes for each host and VM (``frames``), and the
changes of all other tables (``sections``). Start with ``recorder``; ``history_file`` stores the
samples.
"""
