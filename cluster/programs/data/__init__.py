"""``DATA``, the folder of each program, as it follows the first volume of its VM.

The VRM orders copies for snapshots, restores and clones, and waits for them as for an array. Saved
states have all folders in one archive.
"""
