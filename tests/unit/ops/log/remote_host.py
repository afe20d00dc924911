import shutil

from nodes.keys.secret_keys import secret_directory
from ops.config.directory import config_in_force


def move_to_another_machine(directory, name):
    """Give a server an address that is reserved for documentation (RFC 5737), and remove its log."""
    config, toml = config_in_force(directory), directory / "aulario.toml"
    endpoint = config.server(name).requests
    toml.write_text(toml.read_text().replace(endpoint, endpoint.replace("127.0.0.1", "192.0.2.7")))
    shutil.rmtree(config.server(name).data)
    # With a key, commands would connect to that address to ask for the primary's position.
    shutil.rmtree(secret_directory(config.keys), ignore_errors=True)
