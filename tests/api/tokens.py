"""Manage a cluster's tokens as `aulario web token` does, but in the test process."""

from ops.cluster.grants.model import hash_secret
from ops.commands.cluster.grants import open_grant_log
from ops.web.api.tokens import create_token
from ops.web.authentication import UserSessions
from projections.rooms.directory.grants import TOKEN


class Tokens:
    def __init__(self, config, directory):
        self._config, self._directory = config, directory

    def create(self, name, principals):
        return create_token(self._sessions(), name, principals).secret

    def authenticate(self, secret):
        return self._sessions().grants.find(TOKEN, hash_secret(secret))

    def all(self):
        return self._sessions().grants.list_valid_grants(TOKEN)

    def named(self, name):
        return next((token for token in self.all() if token.name == name), None)

    def revoke(self, token):
        self._sessions().grants.revoke([token])

    def _sessions(self):
        return UserSessions(self._config, self._directory, open_grant_log(self._config))
