"""Live world: roles as Ray actors, with gRPC over TCP and the time of the wall clock.

Here a killed or suspended host is a real process, and outside tools connect to real ports. This
package implements the interfaces of ``cluster.runtime`` for that, and starts and ends the
processes; the behaviour of the roles is not defined here. Start with ``launch.launcher``, then read
``actors.actors``.
"""
