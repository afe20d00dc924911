"""The calendar feeds of a cluster, whether it is running or not."""

from ops.cluster.grants.model import hash_secret
from ops.commands.cluster.grants import open_grant_store
from ops.config.directory import config_in_force
from projections.rooms.directory.grants import FEED


def grants_of(directory):
    return open_grant_store(config_in_force(directory), directory)


def list_feeds(directory):
    return grants_of(directory).list_valid_grants(FEED)


def find_feed(directory, code):
    return grants_of(directory).find(FEED, hash_secret(code))
