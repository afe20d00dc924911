"""Sign-in links for chat pages."""

from urllib.parse import quote

from nodes.keys.principals import Principal
from nodes.keys.secret_keys import load_secret
from ops.chat.bootstrap import ChatLocation
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.config.directory import config_in_force
from ops.config.web_address import web_base_url


def create_sign_in_link(location: ChatLocation, person: Principal) -> str:
    """Return a single-use link that signs in as `person` and never expires.

    Raises ConfigError, KeysError or OSError.
    """
    load_secret(location.config.keys, person)  # raises if there is no such person
    code = create_sign_in_code(location.rooms_directory, str(person), expires=False)
    return f"{web_base_url(config_in_force(location.rooms_directory))}/chat/{quote(person.name)}/#{code}"
