"""Fault tolerance: every protected VM has a standby on another host, or gets one soon."""
