"""Users, roles and rights in the JSON of FusionCompute."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from cluster.frontends.accounts.rights import Right
from cluster.rpc.v1 import accounts_pb2 as pb


def user_view(user: pb.User, date: Callable[[float], str | None]) -> dict[str, Any]:
    return {
        "userId": user.name,
        "userName": user.name,
        "userType": "0",
        "roles": [*user.roles],
        "email": user.email,
        "contact": user.contact,
        "description": user.description,
        "createTime": date(user.created_s),
        "connectNum": 0,
        "rightType": 0,
        "manageStatus": 0,
    }


def role_view(role: pb.Role) -> dict[str, Any]:
    return {
        "roleName": role.name,
        "rightType": 0,
        "description": role.description,
        "popedom": [*role.rights],
    }


def right_view(right: Right) -> dict[str, Any]:
    return {"rightId": right.value, "rightName": right.value, "rightType": 0}
