"""The guest record: when each guest did not work, and why.

The VRM only has beliefs about that, since it learns of failures late, or never. So hosts write
entries when their guests change, beside the emulated network, and recovery times are read from
these. No role decides by the record. ``entries`` has what is written, ``outages`` what is read, and
``record`` makes the one from the other.
"""
