"""libvirt's remote protocol, as each host of the emulator answers it."""
