"""Methods that the VRM serves to operators, by their effect: each must be in one table."""

from __future__ import annotations

from collections.abc import Iterable, Mapping


def _full_names(methods: Mapping[str, str]) -> Iterable[str]:
    return (
        f"/fusion.v1.{service}/{name}"
        for service, names in methods.items()
        for name in names.split()
    )


#: Requests of operators that change the datacenter.
CHANGES = frozenset(
    _full_names(
        {
            "Alarms": "AcknowledgeAlarms ClearAlarms SetThreshold",
            "Annotations": "SaveAnnotation",
            "Balancing": "ConfigureBalancing RunBalancing ApplyRecommendations",
            "Clones": "CloneVm",
            "Datastores": "CreateDatastore ExpandDatastore DeleteDatastore ReopenDatastore",
            "Devices": "AttachNic DetachNic AttachGpu DetachGpu",
            "Evacuations": "EvacuateDatastore",
            "FaultTolerance": "ProtectVm UnprotectVm SwitchVm",
            "GuestClusters": "SwitchGuestCluster",
            "Networks": "SetPort PutPortGroup RemovePortGroup PutSecurityGroup RemoveSecurityGroup "
            "PutSubnet RemoveSubnet PutSwitch RemoveSwitch AddMirror RemoveMirror AddFirewallRule "
            "RemoveFirewallRule",
            "PlacementRules": "AddRule RemoveRule EnableRule",
            "Reservations": "ChangeReservation",
            "RollingMaintenance": "RollHosts",
            "Sites": "PairSite UnpairSite ProtectGroup UnprotectGroup FailOverGroup DiscardGroup "
            "TestGroup",
            "Templates": "CreateTemplate UpdateTemplate DeployTemplate DeleteTemplate",
            "VmSnapshots": "CreateSnapshot RestoreSnapshot DeleteSnapshot",
            "VmTransfers": "ImportVm",
            "Volumes": "CreateVolume DeleteVolume AttachVolume DetachVolume ResizeVolume "
            "LimitVolume LoadVolume CopyVolume MigrateVolume CreateVolumeSnapshot "
            "DeleteVolumeSnapshot SetVolumeLabels",
            "Vrm": "CreateVm StartVm StopVm RebootVm PauseVm ResumeVm DeleteVm HibernateVm WakeVm "
            "ReconfigureVm SetVmCpu PowerHost EnterMaintenance LeaveMaintenance MigrateVm "
            "CancelTask AddHost RemoveHost",
        }
    )
)

#: Questions, which leave everything as it is.
QUESTIONS = frozenset(
    _full_names(
        {
            "Accounts": "ListAccounts",
            "Alarms": "ListAlarms WatchAlarms ListThresholds",
            "Annotations": "ListAnnotations WaitForStates",
            "Balancing": "GetBalancing ListRecommendations",
            "BlackBoxes": "ReadBlackBoxes",
            "Datastores": "ListLayouts",
            "Devices": "ListGpus",
            "FaultTolerance": "PlanProtection ListPairs",
            "GuestClusters": "ListGuestClusters",
            "Networks": "GetNetwork ListPorts TracePacket",
            "PlacementRules": "ListRules",
            "Pools": "ReadPoolStates ListUnserved",
            "PortTraffic": "ReadPortUse CapturePort",
            "Recoveries": "ListRecoveries",
            "Reservations": "GetReservation",
            "RollingMaintenance": "PlanRoll ListRolls",
            "Services": "ListServices ListServiceChanges",
            "Sites": "GetSites",
            "Templates": "ListTemplates",
            "Waits": "ListWaits",
            "Traffic": "ReadTraffic",
            "VmSnapshots": "ListVmSnapshots ListRestores",
            "VmTransfers": "ExportVm",
            "VolumeAudit": "AuditVolumes",
            "Volumes": "ListVolumes ListVolumeSnapshots CheckMoves ListUsableDatastores",
            "Vrm": "GetStatus GetStates ListClusters ListHosts GetHostMemory GetHostProcessors "
            "GetHostNuma ListVms QueryVms PlanMigration ListMigrations Locate ListFailovers "
            "ListDatastores ListTasks WatchTask WatchEvents CountObjects",
        }
    )
)

#: Changes of users and their rights. They contain secrets, and change nothing in the datacenter.
ACCOUNTS = frozenset(_full_names({"Accounts": "SaveUser DeleteUser SaveRole DeleteRole"}))
