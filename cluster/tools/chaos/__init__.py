"""Chaos experiments: their execution, evidence and reports.

An experiment tests a hypothesis about a datacenter under faults. One procedure, ``runner``, serves
both worlds, so that their results are comparable. Start there. It executes ``actions``, measures
through gRPC in ``observation``, and computes the evidence in ``results``. ``live`` and
``simulated`` give it a datacenter. The verdict is a pure function of the evidence, in
``fusion.chaos.experiment``.
"""
