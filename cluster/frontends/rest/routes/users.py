"""Users, their passwords, and roles."""

from __future__ import annotations

from cluster.frontends.accounts.rights import BUILT_IN_ROLES, Right
from cluster.frontends.accounts.users import set_password
from cluster.frontends.http.errors import invalid, not_found, refused
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.routing import Routes
from cluster.frontends.rest.views.users import right_view, role_view, user_view
from cluster.rpc.v1 import accounts_pb2 as pb
from cluster.rpc.v1.accounts_pb2_grpc import AccountsStub

routes = Routes()

_LONGEST_NAME = 64
_LONGEST_TEXT = 1024


@routes.get("/service/users", Right.MANAGE_USERS)
async def list_users(call: Call) -> Json:
    await read_accounts(call)
    name, found = call.query.text("userName"), call.context.accounts.users()
    if name is not None:
        found = [user for user in found if name.lower() in user.name.lower()]
    answer = call.page("users", found, lambda user: user_view(user, call.date))
    return {**answer, "itemSize": len(answer["users"])}


@routes.get("/service/users/{user}", Right.MANAGE_USERS)
async def get_user(call: Call) -> Json:
    await read_accounts(call)
    user = call.context.accounts.find(call.path["user"])
    if user is None:
        raise not_found(f"user {call.path['user']!r} not found")
    return user_view(user, call.date)


@routes.post("/service/users", Right.MANAGE_USERS)
async def add_user(call: Call) -> Json:
    name, password = _name(call.body, "userName"), call.body.text("password")
    if password is None:
        raise invalid("password: missing")
    if name == call.context.accounts.first.name:
        raise refused(f"user {name} already exists")
    user = pb.User(name=name)
    _apply(call, user)
    set_password(user, password, _new_salt(call))
    await _save(call, user, added=True)
    return {"userId": name, "userName": name}


@routes.put("/service/users/{user}", Right.MANAGE_USERS)
async def modify_user(call: Call) -> Json:
    user = await _stored_user(call, call.path["user"])
    if (call.body.text("userName") or user.name) != user.name:
        raise refused("users cannot be renamed")
    _apply(call, user)
    await _save(call, user)
    return {"userId": user.name, "userName": user.name}


@routes.post("/service/users/{user}/setRoles", Right.MANAGE_USERS)
async def set_roles(call: Call) -> Json:
    user = await _stored_user(call, call.path["user"])
    _apply(call, user)
    await _save(call, user)
    return {}


@routes.delete("/service/users/{user}", Right.MANAGE_USERS)
async def delete_user(call: Call) -> Json:
    user = await _stored_user(call, call.path["user"])
    stub = call.stub(AccountsStub)
    await call.ask(stub.DeleteUser, pb.DeleteUserRequest(name=user.name))
    call.context.sessions.end_all_of(user.name)
    await read_accounts(call)
    return {}


@routes.post("/service/users/password/modify", Right.VIEW)
async def modify_password(call: Call) -> Json:
    """Change the user's own password, which needs the old one."""
    name = call.body.text("userId") or call.user
    old = call.body.text("oldPassword") or ""
    if name != call.user or not call.context.accounts.accepts(name, old):
        raise invalid("oldPassword: incorrect, or not the logged-in user's password")
    return await _change_password(call, name)


@routes.post("/service/users/password/reset", Right.MANAGE_USERS)
async def reset_password(call: Call) -> Json:
    return await _change_password(call, call.body.text("userId") or "")


@routes.get("/service/roles/list", Right.MANAGE_USERS)
async def list_roles(call: Call) -> Json:
    await read_accounts(call)
    answer = call.page("items", call.context.accounts.role_messages, role_view)
    return {**answer, "itemSize": len(answer["items"])}


@routes.get("/service/roles/getRights", Right.MANAGE_USERS)
async def list_permissions(call: Call) -> Json:
    answer = call.page("items", [*Right], right_view)
    return {**answer, "itemSize": len(answer["items"])}


@routes.post("/service/roles/add", Right.MANAGE_USERS)
async def add_role(call: Call) -> Json:
    return await _save_role(call, added=True)


@routes.post("/service/roles/mod", Right.MANAGE_USERS)
async def modify_role(call: Call) -> Json:
    return await _save_role(call, added=False)


@routes.post("/service/roles/rmv", Right.MANAGE_USERS)
async def remove_role(call: Call) -> Json:
    request = pb.DeleteRoleRequest(name=_own_role(call))
    await call.ask(call.stub(AccountsStub).DeleteRole, request)
    await read_accounts(call)
    return {}


async def read_accounts(call: Call) -> None:
    """Read the stored accounts from the VRM."""
    stub = call.stub(AccountsStub)
    call.context.accounts.update(await call.ask(stub.ListAccounts, pb.ListAccountsRequest()))


async def _stored_user(call: Call, name: str) -> pb.User:
    await read_accounts(call)
    accounts = call.context.accounts
    if name == accounts.first.name:
        raise refused(f"{name} is the first user, whose login is set at launch")
    user = accounts.find(name)
    if user is None:
        raise not_found(f"user {name!r} not found")
    return pb.User.FromString(user.SerializeToString())


async def _change_password(call: Call, name: str) -> Json:
    user, password = await _stored_user(call, name), call.body.text("password")
    if password is None:
        raise invalid("password: missing")
    set_password(user, password, _new_salt(call))
    await _save(call, user)
    if name != call.user:
        call.context.sessions.end_all_of(name)
    return {}


async def _save(call: Call, user: pb.User, *, added: bool = False) -> None:
    request = pb.SaveUserRequest(user=user, added=added)
    await call.ask(call.stub(AccountsStub).SaveUser, request)
    await read_accounts(call)


def _apply(call: Call, user: pb.User) -> None:
    """Set the fields of ``user`` that the body has."""
    if "roles" in call.body:
        user.roles[:] = call.context.accounts.check_roles(call.body.texts("roles"))
    for field in ("description", "email", "contact"):
        if field in call.body:
            setattr(user, field, _short_text(call.body, field))


async def _save_role(call: Call, *, added: bool) -> Json:
    rights = call.body.texts("popedom")
    for right in rights:
        if right not in [*Right]:
            raise invalid(
                f"popedom: permission '{right}' not found; choose from {', '.join(Right)}"
            )
    role = pb.Role(
        name=_own_role(call), rights=rights, description=_short_text(call.body, "description")
    )
    request = pb.SaveRoleRequest(role=role, added=added)
    await call.ask(call.stub(AccountsStub).SaveRole, request)
    await read_accounts(call)
    return {}


def _own_role(call: Call) -> str:
    """Return the name of the role in the body, which must not be a built-in one."""
    name = _name(call.body, "roleName")
    if name in BUILT_IN_ROLES:
        raise refused(f"role {name} is built in and cannot be changed")
    return name


def _name(body: Fields, key: str) -> str:
    name = body.text(key)
    if name is None:
        raise invalid(f"{key}: missing")
    if len(name) > _LONGEST_NAME or not name.isprintable() or "/" in name or name != name.strip():
        raise invalid(
            f"{key}: use at most {_LONGEST_NAME} printable characters, with no slashes and no "
            "leading or trailing spaces"
        )
    return name


def _short_text(body: Fields, key: str) -> str:
    text = body.text(key) or ""
    if len(text) > _LONGEST_TEXT:
        raise invalid(f"{key}: longer than {_LONGEST_TEXT} characters")
    return text


def _new_salt(call: Call) -> bytes:
    return call.context.settings.new_token().encode()
