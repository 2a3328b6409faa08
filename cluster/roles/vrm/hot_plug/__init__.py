"""Network cards and GPUs that are attached to VMs, and automatic scaling of vCPUs.

The needs of a VM change after its creation. ``cards`` and ``gpus`` carry out the orders of
operators about devices, and ``scaler`` adjusts the number of vCPUs to the load without an order.
The changes that a running guest accepts are defined in ``fusion.vms.hot_plug``.
"""
