"""Black boxes of hosts: their journals and files, and the rows that operators read.

A black box is written by an agent, copied to arrays and the VRM, and read by commands, often after
its writer has died. All of them need the same format, which is defined here. Start with
``journal``, then read ``rows``; ``choice`` selects among several copies.
"""
