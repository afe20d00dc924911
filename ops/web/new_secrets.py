"""Show a new link, token or feed once, without creating it again when the page is reloaded.

The form redirects to a page that takes the secret from this process's memory. The address has only the id of the
submission, because proxies log addresses.
"""

from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass, field
from threading import Lock
from typing import Final

from starlette.datastructures import URL, FormData
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from ops.web.forms import submission_id
from ops.web.sessions import signed_in_user

_PARAMETER: Final = "creado"
_SUBMISSIONS_MAX: Final = 1_000


@dataclass
class _SecretForm[Secret]:
    lock: Lock = field(default_factory=Lock)
    is_created: bool = False
    secret: Secret | None = None


class NewSecrets[Secret]:
    """The latest submissions of one kind of form, by user and id."""

    def __init__(self) -> None:
        self._lock = Lock()
        self._submissions: OrderedDict[tuple[str, str | None, str], _SecretForm[Secret]] = OrderedDict()

    def create_and_redirect(self, request: Request, form: FormData, url: str, create: Callable[[], Secret]) -> Response:
        """Call `create` unless this form was sent before, and redirect to `url`. Blocks, and raises like `create`."""
        key = submission_id(form)
        with self._lock:
            submission = self._submissions.setdefault(_key_for_user(request, key), _SecretForm())
            if len(self._submissions) > _SUBMISSIONS_MAX:
                self._submissions.popitem(last=False)
        with submission.lock:  # the second request of a double click waits for the first
            if not submission.is_created:
                submission.secret = create()
                submission.is_created = True
        return RedirectResponse(URL(url).include_query_params(**{_PARAMETER: key}), 303)

    def take(self, request: Request) -> tuple[Secret | None, bool]:
        """Return and forget the secret that the address names, if any, and return whether it is gone already."""
        key = request.query_params.get(_PARAMETER)
        secret = None
        with self._lock:
            if key and (submission := self._submissions.get(_key_for_user(request, key))):
                secret, submission.secret = submission.secret, None
        return secret, bool(key) and secret is None


def _key_for_user(request: Request, key: str) -> tuple[str, str | None, str]:
    person = signed_in_user(request)
    return person.audit_name, person.grant_id, key
