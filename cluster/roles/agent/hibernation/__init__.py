"""Hibernation: hosts write the memory of VMs to images on arrays, and resume VMs from them.

A VM's home array decides who has it. It commits an image by the hand-over to the image's epoch, and
a wake by the hand-over from there to the epoch of the host.
"""
