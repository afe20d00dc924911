"""The operating system account that the log names for a command."""

import getpass
import os

from es.name_validation import is_name
from projections.rooms.domain.attribution import COMMAND, Attribution


def invoking_user_name() -> Attribution:
    """Return the account that runs this command, or that ran `sudo` for it."""
    try:
        name = os.environ.get("SUDO_USER") or getpass.getuser()
    except KeyError, OSError:  # a container may run under an id without a name
        return Attribution()
    return Attribution(name, COMMAND) if is_name(name) else Attribution()
