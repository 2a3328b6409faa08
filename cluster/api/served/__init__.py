"""A simulated datacenter at real ports, for programs that know nothing of virtual time.

``serving`` owns the ports of a simulation, and the ``pacer`` that lets its time pass. Every call
goes through an ``entrance``. ``launcher`` is the process of ``fusion up --world simulated``, and
``embedded`` shows a datacenter of the library to commands.
"""
