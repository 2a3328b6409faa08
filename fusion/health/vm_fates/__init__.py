"""The downtime of each VM in a run, and its fate: it has returned, or it is still down.

Every answer states these fates with ``words``, whatever was asked, so that no verdict hides a VM.
``downtime`` has the one rule that finds them in the guest record. Forecasts simulate nothing, and
use only the words. See docs/internals/guest-record.md.
"""
