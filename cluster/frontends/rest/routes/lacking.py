"""Functions that clients of FusionCompute know and the emulator does not have."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import unsupported
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.routing import SITE, Handler, Routes

routes = Routes()

_VM = f"{SITE}/vms/{{vm}}"

_SWITCH = f"{SITE}/dvswitchs/{{switch}}"
_CLUSTER = f"{SITE}/clusters/{{cluster}}"
_RESOURCE = f"{SITE}/storageresources/{{resource}}"

_CHANGES = "GET", "PUT", "DELETE"

_ARRAYS = "arrays besides those of its datacenter file"
_SECURITY = "security groups of clients; fusion net security-group adds and removes them"
_ADVICE = "recommendations for clients; fusion drs shows and applies them"
_SWITCHES = "switches of clients; fusion net switch adds and removes them"
#: Methods and paths with the reason that clients receive. Routes of other files take precedence.
LACKING = (
    *((method, _RESOURCE, _ARRAYS) for method in ("PUT", "DELETE")),
    *(("POST", f"{_RESOURCE}/action/{action}", _ARRAYS) for action in ("connect", "disconnect")),
    *((method, f"{SITE}/backupresources", "backup servers") for method in ("GET", "POST")),
    *((method, f"{SITE}/backupresources/{{server}}", "backup servers") for method in _CHANGES),
    ("POST", f"{_VM}/action/resetvnc", "consoles of VMs"),
    ("POST", f"{_VM}/action/recycle", "a recycle bin"),
    ("POST", f"{_VM}/action/cmdexe", "commands inside guests"),
    ("POST", f"{_VM}/action/uploadAndExecVmScript", "scripts inside guests"),
    ("POST", f"{_VM}/action/recyclevol", "space in volumes that guests give back"),
    ("POST", f"{_VM}/getcbt", "lists of changed blocks"),
    ("POST", f"{SITE}/volumes/{{volume}}/backup", "backups of volumes"),
    ("GET", f"{SITE}/volumes/{{volume}}/querybackup", "backups of volumes"),
    ("POST", f"{SITE}/volumes/{{volume}}/resumevolume", "backups of volumes"),
    ("POST", f"{SITE}/volumes/{{volume}}/exchangevolume", "volumes that change places"),
    ("POST", f"{SITE}/dvswitchs", _SWITCHES),
    *((method, _SWITCH, _SWITCHES) for method in ("PUT", "DELETE")),
    ("POST", f"{_SWITCH}/action/addvxlanpool", "VXLANs"),
    ("POST", f"{_SWITCH}/action/delvxlanpool", "VXLANs"),
    ("POST", f"{SITE}/securitygroups", _SECURITY),
    ("DELETE", f"{SITE}/securitygroups/{{group}}", _SECURITY),
    ("PUT", f"{SITE}/datastores/{{datastore}}", "settings of datastores"),
    ("DELETE", f"{SITE}/datastores/{{datastore}}/disconnect", "datastores of single hosts"),
    *(("GET", f"{_CLUSTER}/{name}", _ADVICE) for name in ("drsBalance", "drsrecommendations")),
    ("POST", f"{_CLUSTER}/drsBalance/action/refresh", _ADVICE),
    ("POST", f"{_CLUSTER}/drsrecommendations/action/apply", _ADVICE),
    ("PUT", f"{SITE}/vtep/action/modify", "tunnel endpoints; its VXLANs need none"),
)


def _refusal(what: str) -> Handler:
    async def refuse(call: Call) -> Json:
        raise unsupported(f"the emulator does not have {what}")

    return refuse


for _method, _path, _what in LACKING:
    routes.add(_method, _path, Right.VIEW, changes=_method != "GET")(_refusal(_what))
