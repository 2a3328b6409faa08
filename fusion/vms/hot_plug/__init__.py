"""Size of running VMs: hot plug of vCPUs, memory and network cards, and automatic scaling.

A running guest accepts only some changes of its size, and its host needs room for them.
``hot_plug`` separates the changes that apply at once from those that wait for a restart, and is the
place to start. ``automatic`` derives numbers of vCPUs from loads. The VRM carries out both.
"""
