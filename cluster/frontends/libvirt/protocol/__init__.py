"""Messages of libvirt's remote protocol."""
