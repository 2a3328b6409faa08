"""Runs by the rules of CloudSim 3.0.3, for comparison with published consolidation studies.

Published results can be reproduced only under the assumptions of the simulator that produced them.
These differ from the assumptions of ``fusion.studies.engine``, so they have a loop of their own, in
``run``. The rules are:

- Plans are made every 300 s, from 300.1 s on, and demand is interpolated between its samples.
- A VM whose sample and next sample are 0 is deleted for good.
- VMs start where they need the least power at full demand. Later, their memory counts no more.
- A VM migrates with half of the link's bandwidth. It loses 10 % of its processor time meanwhile,
  and its destination carries 10 % of it.
- Hosts without VMs are off and draw nothing, and boot at once.
"""
