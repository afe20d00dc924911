"""The stored formats of OpenID Connect: the session key and the cookie."""

import pytest

from nodes.config.file import load
from nodes.keys.key_file import KeysError
from ops.cluster.session_key import SESSION_KEY_FILE, read_session_key
from ops.web.authentication import UserSessions

SETTINGS = """cluster_id = "sample"
[web.oidc]
issuer = "https://login.example.edu"
client_id = "aulario"
url = "https://rooms.example.edu"
domains = ["example.edu"]
"""
COOKIE = (
    "oidc1_.eJyLVspMUdJRSsxLdEitSMwtyEnVS00pBYqYUwiUdEqKSlN1DHRMDA2MTExMLAwMYgEMUhqh.azRX5Q.R41xIz69ysMF6gF2asmMxj30Id4"
)
"""A lecturer's session that lasts until 2100."""


@pytest.fixture
def key_file(tmp_path):
    path = tmp_path / SESSION_KEY_FILE
    path.parent.mkdir()
    path.write_text(f'session_key = "{"5a" * 32}"\n')
    return path


def test_stored_key_keeps_the_fingerprint_that_revocations_name(tmp_path, key_file):
    key_file.chmod(0o600)
    assert read_session_key(tmp_path).fingerprint == "0e53aae2eabd5755"


def test_key_that_other_users_can_read_is_refused(tmp_path, key_file):
    key_file.chmod(0o644)
    with pytest.raises(KeysError, match="chmod go="):
        read_session_key(tmp_path)


def test_stored_cookie_is_accepted_until_it_is_signed_out(tmp_path, key_file):
    key_file.chmod(0o600)
    (tmp_path / "aulario.toml").write_text(SETTINGS)
    sessions = UserSessions(load(tmp_path / "aulario.toml", {}, {}), tmp_path)
    person = sessions.user_for_cookie(COOKIE)
    assert (person.account, person.is_requester) == ("ana@example.edu", True)

    (tmp_path / "web/signed-out").mkdir(parents=True, exist_ok=True)
    (tmp_path / "web/signed-out/a56145270ce6b3bebd1dd012b73948677dd618d496488bc608a3cb43ce3547dd").touch()
    assert sessions.user_for_cookie(COOKIE) is None
