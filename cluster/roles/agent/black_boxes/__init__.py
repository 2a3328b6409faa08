"""Black box of the hosts of a process: it records changes, from which readers derive rows.

After a host has died, its last minute is the best evidence of the cause, and the host can no longer
be asked. So agents record changes as they happen, and copies are kept outside the process. Start
with ``recorder``. The format and its readers are in ``cluster.telemetry.black_boxes``.
"""
