"""Messages, stubs and servicers that are generated from ``protos/``.

The generated modules are checked in, so that an installation needs no compiler for protocol
buffers. Do not edit them: change the definitions in ``protos/cluster/rpc/v1``, which also have the
comments, and run ``scripts/generate-protos.sh``. Only this file is written by hand.
"""
