"""Rights of all routes."""

import re

from cluster.frontends.accounts.rights import Right
from cluster.frontends.rest.app import ROUTES
from cluster.frontends.rest.routes import lacking, sessions

#: Requests that only read, though clients send them as POST; and the own password.
READS = re.compile(
    r"monitors/(?!AlarmThreshold/modify)|alarms/\w*(Alarms|events)|\{site\}/(portgroups|vsps)$|queryby/|"
    r"/ifconcluster$|describeCdrom$|users/password/modify$"
)


def test_each_change_requires_more_than_the_right_to_view():
    open_to_viewers = [
        (route.method, route.path)
        for routes in ROUTES
        if routes not in (lacking.routes, sessions.routes)
        for route in routes.all
        if route.method != "GET" and route.right is Right.VIEW and not READS.search(route.path)
    ]
    assert open_to_viewers == []


def test_only_logins_and_versions_need_no_session():
    free = {route.path for routes in ROUTES for route in routes.all if route.right is None}
    assert free == {"/service/session", "/service/versions"}


def test_no_route_hides_another():
    known = [(route.method, route.path) for routes in ROUTES for route in routes.all]
    assert len(known) == len(set(known))
