"""Hibernation: hosts write the memory of VMs to images on arrays, and resume VMs from them.

A hibernated VM frees its host, and later continues where it paused, on any suitable host. This
package is the hosts' part of that; the VRM's part is ``cluster.roles.vrm.hibernation``. Start with
``orders``, which leads to ``hibernating`` and ``waking``.

A VM's home array decides who has it. It commits an image by the hand-over to the image's epoch, and
a wake by the hand-over from there to the epoch of the host.
"""
