"""Log of the requests by which operators changed the datacenter.

A live datacenter can be repeated in a simulation only if the requests that it received are on
record. ``log`` stores each accepted one as it was sent, for ``cluster.tools.live_replay``.
``methods`` classifies the VRM's methods by their effect, and every new method needs an entry there.
"""
