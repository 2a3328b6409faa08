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

_ARRAYS = "arrays other than those in its datacenter file"
_SECURITY = "changing security groups over REST; use fusion net security-group"
_ADVICE = "DRS recommendations over REST; use fusion drs"
_SWITCHES = "managing switches over REST; use fusion net switch"
#: Methods and paths with the reason that clients receive. Routes of other files take precedence.
LACKING = (
    *((method, _RESOURCE, _ARRAYS) for method in ("PUT", "DELETE")),
    *(("POST", f"{_RESOURCE}/action/{action}", _ARRAYS) for action in ("connect", "disconnect")),
    *((method, f"{SITE}/backupresources", "backup servers") for method in ("GET", "POST")),
    *((method, f"{SITE}/backupresources/{{server}}", "backup servers") for method in _CHANGES),
    ("POST", f"{_VM}/action/resetvnc", "VM consoles"),
    ("POST", f"{_VM}/action/recycle", "a recycle bin"),
    ("POST", f"{_VM}/action/cmdexe", "commands inside guests"),
    ("POST", f"{_VM}/action/uploadAndExecVmScript", "scripts inside guests"),
    ("POST", f"{_VM}/action/recyclevol", "reclaiming volume space from guests"),
    ("POST", f"{_VM}/getcbt", "changed block lists"),
    ("POST", f"{SITE}/volumes/{{volume}}/backup", "volume backups"),
    ("GET", f"{SITE}/volumes/{{volume}}/querybackup", "volume backups"),
    ("POST", f"{SITE}/volumes/{{volume}}/resumevolume", "volume backups"),
    ("POST", f"{SITE}/volumes/{{volume}}/exchangevolume", "swapping volumes"),
    ("POST", f"{SITE}/dvswitchs", _SWITCHES),
    *((method, _SWITCH, _SWITCHES) for method in ("PUT", "DELETE")),
    ("POST", f"{_SWITCH}/action/addvxlanpool", "VXLANs"),
    ("POST", f"{_SWITCH}/action/delvxlanpool", "VXLANs"),
    ("POST", f"{SITE}/securitygroups", _SECURITY),
    ("DELETE", f"{SITE}/securitygroups/{{group}}", _SECURITY),
    ("PUT", f"{SITE}/datastores/{{datastore}}", "datastore settings"),
    ("DELETE", f"{SITE}/datastores/{{datastore}}/disconnect", "per-host datastores"),
    *(("GET", f"{_CLUSTER}/{name}", _ADVICE) for name in ("drsBalance", "drsrecommendations")),
    ("POST", f"{_CLUSTER}/drsBalance/action/refresh", _ADVICE),
    ("POST", f"{_CLUSTER}/drsrecommendations/action/apply", _ADVICE),
    ("PUT", f"{SITE}/vtep/action/modify", "tunnel endpoints; its VXLANs don't need them"),
)


def _refusal(what: str) -> Handler:
    async def refuse(call: Call) -> Json:
        raise unsupported(f"the emulator does not support {what}")

    return refuse


for _method, _path, _what in LACKING:
    routes.add(_method, _path, Right.VIEW, changes=_method != "GET")(_refusal(_what))
