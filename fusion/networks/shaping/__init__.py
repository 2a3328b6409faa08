"""Bandwidth of ports and physical links, and its cost in processors of Dom0.

Bulk traffic has too many packets to follow one by one. It is modelled as flows with rates, which
are computed from the limits of ports, the capacity of uplinks and the processors of Dom0. Whether a
packet may pass at all is decided in ``fusion.networks.switching``.

``BulkTraffic`` (``bulk``) has the state of the hosts of a process, and uses all other modules:

- ``settings``, ``limits``: settings of a port, and the rules for them;
- ``port_table``: ports in columns, with their state;
- ``buckets``: token buckets, which also delay or drop single messages;
- ``packet_cost``, ``dom0``: processor time for switching, and its share of a full Dom0;
- ``division``: rates of all flows, by ``max_min``;
- ``waiting``: waiting times of single packets, such as those of requests.
"""
