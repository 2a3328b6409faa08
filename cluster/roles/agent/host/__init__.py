"""Base of an agent: its hosts, their registration, and the handling of requests and timers.

Every capability of an agent needs the model at the present instant, connections to arrays, and
protection against repeated or outdated requests. These are provided here, and this package imports
no capability. Start with ``host_group``, which keeps the model in step with the clock, and then
read ``requests``.
"""
