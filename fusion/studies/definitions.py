"""Constants of the measures of consolidation studies; ``fusion.studies.fleet_measures`` defines
these.
"""

#: Energy of one kWh.
JOULES_PER_KWH = 3.6e6

#: Share of the processor time of a migrating VM that counts as lost (Beloglazov and Buyya, 2012).
DEGRADED_SHARE = 0.1

#: Placeholder for the power curve of a host without one.
NO_POWER = (0.0,) * 11

#: A host whose use is this close to its capacity counts as 100 % busy, since sums of floats are
#: rounded.
ROUNDING = 1e-9
