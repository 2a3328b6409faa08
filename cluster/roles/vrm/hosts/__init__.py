"""Operations on whole hosts: power, maintenance mode, evacuation, and the launch.

An action on a host affects all of its VMs, which may have to migrate or shut down first. This
package coordinates that, and so lies above migration and the life cycle of VMs. Start with
``operations``. Hosts that fail are handled in ``cluster.roles.vrm.availability``.
"""
