"""Messages of libvirt's remote protocol.

The emulator implements the wire format itself, and so needs no libvirt library. The arguments and
results of the procedures are data, in ``remote.txt``, from which ``procedures`` builds packers by
means of ``xdr``. The meaning of a procedure is not defined here, but in
``cluster.frontends.libvirt.answers``.
"""
