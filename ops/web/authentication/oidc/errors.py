"""The ways in which a sign-in fails."""


class SignInUnavailable(Exception):
    """Sign-in is unavailable because of a setting, a file or the provider. The message is for operators."""


class CallbackFailed(SignInUnavailable):
    """The provider failed after a person authenticated, so only another sign-in can show that it works again."""


class UnverifiableToken(CallbackFailed):
    """The provider's own ID token was refused, for a reason that no visitor can cause."""


class SignInRefused(Exception):
    """One attempt was refused. `reason` is a key of the texts in `session.refused`, and `fields` fill in its text."""

    def __init__(self, reason: str, **fields: str) -> None:
        super().__init__(reason)
        self.reason = reason
        self.fields = fields
