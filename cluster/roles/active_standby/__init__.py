"""Active and standby nodes, by which a VRM or an array survives the loss of its machine.

The active node runs the ordinary role, and sends each transaction to the standby. Its messages wait
at a ``gate`` until the standby has stored everything that they depend on, and a ``witness`` decides
which node is active. Start with ``node``. The rules of the protocol are pure functions in
``fusion.policy.active_standby``.
"""
