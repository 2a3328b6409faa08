"""Known limits of the model that can turn a real failure into a pass.

The manual lists many differences from real platforms, but nobody reads it beside a verdict. So each
limit in ``table`` has a check, and a pass that meets its situation says ``not tested``.
"""
