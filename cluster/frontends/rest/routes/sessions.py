"""Login, logout and versions."""

from __future__ import annotations

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import wrong_login
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.routes.users import read_accounts
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.sessions import IDLE_S
from cluster.frontends.rest.tolerance import VERSIONS

routes = Routes()


@routes.post("/service/session", right=None)
async def log_in(call: Call) -> Json:
    """Begin a session for the name and key in the headers."""
    name, key = call.header("X-Auth-User"), call.header("X-Auth-Key")
    return await _begin(call, name, key)


@routes.put("/service/session", right=None)
async def log_in_by_body(call: Call) -> Json:
    name, key = call.body.text("userName") or "", call.body.text("password") or ""
    return await _begin(call, name, key)


@routes.delete("/service/session", right=None)
async def log_out(call: Call) -> Json:
    call.context.sessions.end(call.header("X-Auth-Token"))
    return {}


@routes.get("/service/versions", right=None)
async def list_versions(call: Call) -> Json:
    return {"versions": [{"version": one, "loginUri": "/service/session"} for one in VERSIONS]}


async def _begin(call: Call, user: str, key: str) -> Json:
    accounts = call.context.accounts
    if user != accounts.first.name:
        await read_accounts(call)
    found = accounts.find(user)
    if found is None or not accounts.accepts(user, key):
        raise wrong_login("wrong user name or password")
    call.answer_headers["X-Auth-Token"] = call.context.sessions.begin(user)
    return {
        "validity": 1000 * IDLE_S,  # in milliseconds
        "rightType": 1,
        "privilegeIds": sorted({*Right} - accounts.rights_of(user)),  # those that the user lacks
        "userId": user,
        "userName": user,
        "roleList": [*found.roles],
    }
