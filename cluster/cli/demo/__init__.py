"""Command ``fusion demo``: the first minute with the emulator, on any system and without a clone.

The demonstration runs the commands that it shows, each in a process of its own, as a user would.
``story`` has the steps, and ``commands`` runs them in a folder that is removed at the end.
"""
