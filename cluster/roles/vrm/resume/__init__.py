"""Resume of a datacenter all of whose hosts have ended at once, by a shutdown or a crash.

To a VRM that has merely restarted, that would look like the death of every host: it would fail over
the VMs with high availability, and leave all others stopped. So ``marking`` notes the resume in the
store before the VRM starts, and ``procedure`` then starts each VM where it was. Start with
``procedure``.
"""
