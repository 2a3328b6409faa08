"""Known limits of the model that can turn a real failure into a pass.

People and pipelines act on the verdict, and nobody reads the manual beside it. So each limit in
``table`` has a check, and a pass that it could reverse becomes inconclusive.
"""
