"""Routes declare who may use them."""

import pytest
from starlette.routing import Route

from nodes.rooms import principals
from ops.config.directory import prepare_cluster
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.routes import Access, PageRoute
from ops.web.server import WebApp, build_asgi_app
from ops.web.sessions import check_session
from projections.rooms.queries.visibility import VISITOR


@pytest.mark.parametrize(
    ("route", "message"),
    [
        (Route("/new", check_session), "/new.* does not declare who may use it"),
        (PageRoute("/new", check_session, Access.PUBLIC), "PUBLIC does not fit /new"),
        (PageRoute("/open/new", check_session, Access.OPERATORS), "OPERATORS does not fit /open/new"),
    ],
)
def test_the_site_does_not_start_with_a_missing_or_wrong_declaration(tmp_path, route, message):
    sessions = UserSessions(prepare_cluster(tmp_path, faculties=1, overrides={}), tmp_path)
    with pytest.raises(ValueError, match=message):
        build_asgi_app([WebApp("new", tmp_path, [route], public_path="/open")], sessions)


@pytest.mark.parametrize(
    ("identities", "expected"),
    [
        (None, "PUBLIC"),
        ((), "PUBLIC"),
        ((principals.Principal("user", "ana"),), "PUBLIC"),
        ((principals.REQUESTER,), "PUBLIC SIGNED_IN REQUESTERS"),
        ((principals.Principal("auditor", "ana"),), "PUBLIC SIGNED_IN STAFF"),
        ((principals.program(1),), "PUBLIC SIGNED_IN STAFF PROGRAMS"),
        ((principals.faculty(1),), "PUBLIC SIGNED_IN STAFF FACULTIES"),
        ((principals.Principal("operator", "ana"),), "PUBLIC SIGNED_IN STAFF FACULTIES OPERATORS"),
    ],
)
def test_each_role_has_its_routes(identities, expected):
    person = None if identities is None else SignedInUser(None, "", identities, "ana")
    assert [access.name for access in Access if access.allows(person)] == expected.split()


@pytest.mark.parametrize("identities", [(), (principals.Principal("user", "ana"),), (principals.VISITOR,)])
def test_a_person_without_a_role_reads_what_a_visitor_reads(identities):
    assert SignedInUser(None, "", identities, "ana@example.edu").reader == VISITOR
