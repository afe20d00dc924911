"""Internal: the two ways in which a sign-in fails."""


class SignInUnavailable(Exception):
    """Sign-in is unavailable because of a setting, a file or the provider. The message is for operators."""


class SignInRefused(Exception):
    """One attempt was refused. `reason` is a key of the texts in `session.refused`, and `fields` fill in its text."""

    def __init__(self, reason: str, **fields: str) -> None:
        super().__init__(reason)
        self.reason = reason
        self.fields = fields
