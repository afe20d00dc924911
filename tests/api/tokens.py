"""Manage a cluster's tokens as `aulario web token` does, but in the test process."""

from nodes.rooms.clients.account import invoking_user_name
from ops.cluster.grants.log import GrantLog
from ops.cluster.grants.model import hash_secret
from ops.commands.log.queries import warn_if_outdated
from ops.config.web_address import local_web_interface
from ops.log.local_log import LocalLog
from ops.web.api.tokens import create_token
from ops.web.authentication import UserSessions
from projections.rooms.directory.grants import TOKEN


class Tokens:
    def __init__(self, config, directory):
        self._config, self._directory = config, directory
        self._log = LocalLog(lambda: config)  # kept, so that each call reads only the new events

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
        history, _ = self._log.longest(warn_if_outdated)
        grants = GrantLog(self._config, history.directory, local_web_interface(self._config).name, invoking_user_name())
        return UserSessions(self._config, self._directory, grants)
