"""Clones of VMs, and templates: orders, requests to arrays, and protection of images.

Many VMs are made from one image, and a linked clone keeps reading that image, which must therefore
stay as long as the clone does (``images``). Start with ``clones`` for the checks of a request, and
``procedure`` for its steps. The images are snapshots, from ``cluster.roles.vrm.snapshots``.
"""
