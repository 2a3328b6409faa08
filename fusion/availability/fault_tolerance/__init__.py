"""Decisions of fault-tolerant pairs: a VM on its primary host, and its standby on another one.

A protected VM must survive the loss of its host without losing anything that a client has seen, and
must never run twice. The rules that guarantee this are state machines without I/O, so that they can
be tested for any order of events. Read ``primary``, then ``standby``;
``cluster.roles.agent.fault_tolerance`` sends the messages.
"""
