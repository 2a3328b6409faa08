"""Network between real programs, as the distributed switch and the service plane decide it.

All links are on one bridge. Rules of nftables there decide which packets pass, and queues at the
links limit and delay them. ``fusion.programs.ways`` has the decisions.
"""
