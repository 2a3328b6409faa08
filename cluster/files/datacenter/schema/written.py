"""Kinds of values as they are written in files, for the marks of types.

The JSON Schema has a pattern for each of them, and the reference a name.
"""

from typing import NewType

WholeText = NewType("WholeText", str)
NumberText = NewType("NumberText", str)
PercentText = NewType("PercentText", str)
SizeText = NewType("SizeText", str)
DurationText = NewType("DurationText", str)
OffsetText = NewType("OffsetText", str)
FrequencyText = NewType("FrequencyText", str)
RateText = NewType("RateText", str)
ByteRateText = NewType("ByteRateText", str)
ShareText = NewType("ShareText", str)
DateText = NewType("DateText", str)
