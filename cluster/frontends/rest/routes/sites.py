"""Sites: a datacenter is one."""

from __future__ import annotations

from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.views.sites import site_view

routes = Routes()


@routes.get("/service/sites")
async def list_sites(call: Call) -> Json:
    return call.page("sites", [call.context.settings], lambda one: site_view(call.urns, one))


@routes.get(SITE)
async def get_site(call: Call) -> Json:
    return site_view(call.urns, call.context.settings)
