"""Guests that hang or have crashed, and the responses of their hosts."""
