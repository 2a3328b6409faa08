"""ASGI application of the REST interface: all routes, and what every request passes."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable

import grpc
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route as StarletteRoute

from cluster.frontends.accounts.users import Accounts
from cluster.frontends.http.bodies import read_body
from cluster.frontends.http.errors import (
    HttpError,
    forbidden,
    http_error_of,
    internal,
    not_found,
    not_logged_in,
    wrong_method,
)
from cluster.frontends.identities import Urns
from cluster.frontends.rest.call import Call, Context, Json, header_text, is_cinder
from cluster.frontends.rest.http_forms import HttpForms
from cluster.frontends.rest.recorder import recorder_of
from cluster.frontends.rest.routes import (
    alarms,
    clones,
    cluster_rules,
    clusters,
    customizations,
    datastores,
    folders,
    gpus,
    hosts,
    imports,
    lacking,
    media,
    metrics,
    nics,
    port_groups,
    resource_groups,
    sessions,
    sites,
    snapshots,
    storage_devices,
    subnets,
    switches,
    tasks,
    users,
    vm_actions,
    vm_lists,
    vm_volumes,
    vms,
    volume_images,
    volume_snapshots,
    volumes,
)
from cluster.frontends.rest.routing import Route
from cluster.frontends.rest.sessions import Sessions
from cluster.frontends.rest.settings import RestSettings
from cluster.frontends.rest.tolerance import check_version
from cluster.runtime.log import Logger
from fusion.errors import FusionError

log = Logger(__name__)

#: Each file in ``routes/`` adds its routes here.
ROUTES = (
    sessions.routes,
    sites.routes,
    clusters.routes,
    cluster_rules.routes,
    hosts.routes,
    imports.routes,
    tasks.routes,
    users.routes,
    vm_lists.routes,
    vms.routes,
    vm_actions.routes,
    gpus.routes,
    vm_volumes.routes,
    nics.routes,
    media.routes,
    customizations.routes,
    folders.routes,
    resource_groups.routes,
    clones.routes,
    snapshots.routes,
    volumes.routes,
    volume_images.routes,
    volume_snapshots.routes,
    datastores.routes,
    storage_devices.routes,
    switches.routes,
    port_groups.routes,
    subnets.routes,
    metrics.routes,
    alarms.routes,
    lacking.routes,  # last: others take precedence
)

_TOKEN = "X-Auth-Token"


def build(channel: grpc.aio.Channel, settings: RestSettings) -> Starlette:
    """Return the application that asks the VRM at the other end of ``channel``.

    Its ``state.recorder`` collects past metrics while its server runs it.
    """
    context = Context(
        channel=channel,
        settings=settings,
        urns=Urns(settings.datacenter),
        accounts=Accounts(settings.user, settings.password),
        sessions=Sessions(lambda: settings.elapsed_s() + settings.advanced_s(), settings.new_token),
    )
    app = Starlette(
        routes=_starlette_routes(context, [route for routes in ROUTES for route in routes.all]),
        middleware=[Middleware(HttpForms)],
        exception_handlers={HTTPException: _answer_unrouted},
    )
    app.state.recorder = recorder_of(context)
    return app


def _starlette_routes(context: Context, routes: Iterable[Route]) -> list[StarletteRoute]:
    return [
        StarletteRoute(route.path, _endpoint(context, route), methods=[route.method])
        for route in sorted(routes, key=lambda route: route.order)
    ]


def _endpoint(context: Context, route: Route) -> Callable[[Request], Awaitable[Response]]:
    async def answer(request: Request) -> Response:
        code = ""
        user = context.sessions.user_of(request.headers.get(_TOKEN, ""))
        try:
            raw_body = await read_body(request)
            _authorise(context, route, request, user)
            check_version(context, request.headers.get("Accept", ""))
            call = Call(
                context,
                path=request.path_params,
                query=request.query_params,
                headers=request.headers,
                raw_body=raw_body,
                user=user or "",
            )
            found = await route.handler(call)
            response = (
                Response(found, media_type=JSONResponse.media_type)
                if isinstance(found, bytes)
                else JSONResponse(_plain_last(found))
            )
            response.headers.update(call.answer_headers)
        except (HttpError, FusionError, grpc.aio.AioRpcError) as error:
            known = error
            if not isinstance(known, HttpError):
                known = http_error_of(known, written=request.method != "DELETE")
            response, code = error_response(known), known.code
            if known.status == 401 and is_cinder(request.headers):
                response = Response(status_code=401)
        except Exception:
            log.exception("request failed", method=request.method, path=request.url.path)
            response, code = error_response(internal()), internal().code
        named = user or header_text(request.headers, "X-Auth-User")
        if route.changes or response.status_code in (401, 403):
            _record(context, request, response, named, code)
        return response

    return answer


def _plain_last(view: Json) -> Json:
    """Return ``view`` with an object that is its last value before the others.

    Huawei's SDK for Python cuts off all braces at the end of an answer, and adds one.
    """
    if not view or not isinstance([*view.values()][-1], dict):
        return view
    return dict(sorted(view.items(), key=lambda each: not isinstance(each[1], dict)))


def _authorise(context: Context, route: Route, request: Request, user: str | None) -> None:
    """Raise ``HttpError`` unless ``user`` has the right that ``route`` requires."""
    if route.right is None:
        return
    if user is None:
        raise not_logged_in(
            f"log in first: the {_TOKEN} header doesn't contain a valid session token"
        )
    if route.right not in context.accounts.rights_of(user):
        raise forbidden(f"{user} doesn't have the {route.right} permission")
    site = request.path_params.get("site", context.urns.site_id)
    if site not in (context.urns.site_id, context.urns.site):  # some clients write the URN here
        raise not_found(f"site {site!r} not found")


def _record(context: Context, request: Request, response: Response, user: str, code: str) -> None:
    """Add a change or a refusal to the audit log."""
    context.settings.audit(
        {
            "user": user,
            "client": request.client.host if request.client else "",
            "method": request.method,
            "path": request.url.path,
            "status": response.status_code,
            "error_code": code,
        }
    )


async def _answer_unrouted(request: Request, error: Exception) -> Response:
    """Answer a request for which there is no route."""
    path, method = request.url.path, request.method
    if isinstance(error, HTTPException) and error.status_code == 405:
        return error_response(wrong_method(f"{path} does not support {method}"))
    return error_response(not_found(f"the emulator doesn't support {method} {path}"))


def error_response(error: HttpError) -> Response:
    return JSONResponse({"errorCode": error.code, "errorDes": str(error)}, error.status)
