"""gRPC in memory, with latency, bandwidth, loss and partitions.

Real sockets would make a run slow and unrepeatable. This package implements the channel of gRPC
without them, so that roles use their generated stubs and servicers unchanged, and messages still
travel as bytes. Start with ``network``, and follow a call through ``channel``, ``exchange`` and
``wires`` to ``serving``.
"""
