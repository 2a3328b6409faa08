"""Decisions of fault-tolerant pairs: a VM on its primary host, and its standby on another one."""
