"""Interfaces for clients of other products: FusionCompute and libvirt."""
