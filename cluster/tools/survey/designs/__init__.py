"""Several designs side by side: what each one is, what fits on it, and what failures cost there.

Each design is a ``column``, made of its ``setup``, its ``capacity``, and the worst cases of its
quick survey with their ``redundancy``. ``changes`` says what is better or worse than in the first
design, and ``side_by_side`` has the whole result. ``rows`` puts it into words for the terminal and
the page, and ``document`` into JSON.
"""
