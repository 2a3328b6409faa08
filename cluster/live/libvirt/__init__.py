"""Sockets at which hosts answer clients of libvirt.

Only the live world has sockets, so the transport of libvirt's protocol is here, and its content in
``cluster.frontends.libvirt``. The sockets are served in a thread of their own, beside the event
loop of the agent. Start with ``serving``, and follow a message through ``connection`` to ``calls``.
"""
