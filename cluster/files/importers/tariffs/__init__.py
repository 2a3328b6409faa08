"""Import of prices and carbon intensities of energy.

The cost and the emissions of a datacenter depend on the hours in which it uses energy. Markets
publish these values as tables with differing columns, units and time formats. ``reader`` reads one
such table, and ``tariff`` combines one or several into the tariff of a study.
"""
