"""The file with the session key of OpenID Connect."""

import pytest

from nodes.keys.key_file import KeysError
from ops.cluster.session_key import SESSION_KEY_FILE, read_session_key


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
