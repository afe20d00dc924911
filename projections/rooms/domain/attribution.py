"""Who made a request, and the import or API call that it belongs to."""

from typing import Final, NamedTuple

LINK: Final = "link"
TOKEN: Final = "token"
PROXY: Final = "proxy"
OIDC: Final = "oidc"
CONSOLE: Final = "console"
COMMAND: Final = "command"
CHANNELS: Final = (LINK, TOKEN, PROXY, OIDC, CONSOLE, COMMAND)
"""How a person was identified: by a link, a token, a proxy, OpenID Connect, the console or a command's account."""


class Attribution(NamedTuple):
    """The origin of a command, which the log stores with its events. It never affects how a retry is answered.

    - `name`: the name of the grant or user. It is empty, like `via`, if only the sender's key is known
    - `via`: one of CHANNELS
    - `grant_id`: the sign-in link or API token that the sender acts for
    - `import_id`: the id that the events of one import share
    - `undone_import_id`: the import that the command undoes
    - `request_digest`: a digest of the API call that asked for a correction, to tell its retry from another call
    - `role`: the principal as which a web interface acts, such as `faculty:3`; the server adds an operator's own. It
      is logged only as the event's actor, and as the role in its stamp
    """

    name: str = ""
    via: str = ""
    grant_id: str = ""
    import_id: str = ""
    undone_import_id: str = ""
    request_digest: str = ""
    role: str = ""

    @property
    def names_person(self) -> bool:
        """Whether it claims a person or token, which only the key of an operator or web interface may do."""
        return bool(self.name or self.via or self.grant_id or self.role)

    def to_stored(self) -> tuple[str, ...]:
        """Return the fields that are logged, without the empty ones at the end."""
        length = _STORED_FIELDS
        while length and not self[length - 1]:
            length -= 1
        return self[:length]


_STORED_FIELDS: Final = Attribution._fields.index("role")


ROOM_BATCH_PREFIX: Final = "rooms-"
"""Begins the import id that the events of *Book all that have a free room* share, so that one undo covers them."""

_COUNT_SEPARATOR: Final = "-of-"


def is_room_batch(import_id: str) -> bool:
    return import_id.startswith(ROOM_BATCH_PREFIX)


def with_planned_count(batch_id: str, count: int) -> str:
    """Add the number of its classes to a batch's id, so that the log shows whether the batch was interrupted."""
    return f"{batch_id}{_COUNT_SEPARATOR}{count}"


def planned_count_of(import_id: str) -> int:
    """Return the number that `with_planned_count` added, or 0 for a list or a batch of an earlier release."""
    count = import_id.partition(_COUNT_SEPARATOR)[2]
    return int(count) if is_room_batch(import_id) and count.isdecimal() else 0
