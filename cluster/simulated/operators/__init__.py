"""Random requests of operators, drawn from a seed.

Many defects appear only when a fault occurs during an operation. These modules act as operators
who migrate, clone and reconfigure at random, through the VRM's public interface, while faults
occur. Start with ``operations``; a capability adds its actions by the interface in
``operator_action``.
"""
