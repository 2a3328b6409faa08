"""Waits of VMs: why each one that should work does not, and until when.

Each part of the VRM that makes a VM wait declares that through the hook ``declare_waits``. This
package collects these waits, adds what a restart will still have to wait for, and records them.
Nothing here changes a decision.
"""
