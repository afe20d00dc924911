"""Claim rules, applied to the claims that different providers send."""

from pathlib import Path

import pytest

from nodes.config.oidc import OidcConfig
from ops.web.authentication.oidc.claims import account_from_claims, flatten_claims, has_requester_claims
from ops.web.authentication.oidc.errors import SignInRefused


def settings(**values):
    return OidcConfig("https://login.example.edu", "aulario", "", ("example.edu",), Path(), **values)


@pytest.mark.parametrize(
    ("name", "accepted", "claims", "matches"),
    [
        ("eduPersonAffiliation", "faculty", {"eduPersonAffiliation": "member faculty"}, True),
        ("eduPersonAffiliation", "faculty", {"eduPersonAffiliation": "member student"}, False),
        ("eduPersonAffiliation", "member faculty", {"eduPersonAffiliation": "member faculty"}, True),
        ("eduperson_scoped_affiliation", "staff@a.edu", {"eduperson_scoped_affiliation": "b@a.edu staff@a.edu"}, True),
        ("eduperson_entitlement", "urn:b", {"eduperson_entitlement": "urn:a urn:b"}, True),
        ("eduPersonNickname", "faculty", {"eduPersonNickname": "not faculty"}, False),
        ("groups", "lecturers", {"groups": "former lecturers"}, False),
        ("attributes.memberOf", "lecturers", {"attributes": {"memberOf": ["library", "lecturers"]}}, True),
        ("memberOf", "lecturers", {"attributes": {"memberOf": "lecturers"}}, False),
        ("access.aulario.roles", "lecturer", {"access": {"aulario": {"roles": ["lecturer"]}}}, True),
        ("a.b", "nested", {"a.b": "literal", "a": {"b": "nested"}}, False),
        ("a.b", "literal", {"a": {"b": "nested"}, "a.b": "literal"}, True),
    ],
)
def test_rule_matches_joined_and_nested_values(name, accepted, claims, matches):
    assert has_requester_claims(settings(requester_claims={name: (accepted,)}), flatten_claims(claims)) == matches


def test_nested_address_must_be_single_and_verified():
    def account(**attributes):
        return account_from_claims(
            settings(account_claim="attributes.email"), flatten_claims({"attributes": attributes})
        )

    assert account(email=["Ana@example.edu"], email_verified=[True]) == "ana@example.edu"
    with pytest.raises(SignInRefused, match="unverified"):
        account(email="ana@example.edu")
    with pytest.raises(SignInRefused, match="no_address"):
        account(email=["ana@example.edu", "eva@example.edu"], email_verified=True)
