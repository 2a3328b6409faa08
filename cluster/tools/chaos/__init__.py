"""Chaos experiments: their execution, evidence and reports.

An experiment tests a hypothesis about a datacenter under faults. One procedure, ``runner``, serves
both worlds, so that their results are comparable: it measures through gRPC (``observer``), and
causes faults through an ``injector``. Start there. The verdict is a pure function of the evidence,
in ``fusion.chaos.experiment``.
"""
