"""The errors of the use cases."""

from collections import UserDict
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

from es.name_validation import TEXT_CHARS_MAX, find_name_error
from ops.errors import REFUSED, USAGE, ErrorKind, OperationError
from ops.text.translations import Translations, get_translations


class InvalidInput(OperationError):
    """A field of a use case's input is wrong. Nothing was sent.

    `key` selects the message in the translations. There, `{field}` stands for this field's name, and `{fields[on]}`
    for that of another. The kind is REFUSED if the value is well-formed, but does not fit what the log contains.
    """

    def __init__(
        self, field: str, key: str, values: Mapping[str, object] | None = None, kind: ErrorKind = USAGE
    ) -> None:
        super().__init__(key, kind)
        self.field = field
        self.key = key
        self.values = values or {}

    def text(self, translate: Translations | None = None, name_field: Callable[[str], str] = str) -> str:
        """Return the message, by default in English. `name_field` returns the front end's name for a field."""
        translate = translate or get_translations("en")
        return translate(self.key, **self.values, field=name_field(self.field), fields=_FieldNames(name_field))

    def describe(self, name_field: Callable[[str], str] = str) -> str:
        """Return the message for a program, in English. It always names the field."""
        return self.text(name_field=name_field)

    def __str__(self) -> str:
        return self.text()

    def __reduce__(self) -> tuple[object, ...]:
        return Exception.__new__, (type(self),), vars(self)  # subclasses have other constructors


class NotFound(InvalidInput):
    """A field names a booking, room or other object that does not exist."""


class Forbidden(OperationError):
    """The actor lacks the role that a use case needs. Nothing was sent."""

    def __init__(self, message: str, kind: ErrorKind = REFUSED) -> None:
        super().__init__(message, kind)


def input_error_in_words(error: InvalidInput, translate: Translations) -> str:
    """Return the message for a page, with its fields named as in the forms."""
    labels = translate.table("invalid_input.labels")
    return error.text(translate, lambda field: labels.get(field, field))


@contextmanager
def parsing(field: str) -> Iterator[None]:
    """Convert a ValueError in the block to InvalidInput for `field`."""
    try:
        yield
    except ValueError as error:
        raise InvalidInput(field, "invalid_input.value", {"problem": str(error)}) from None


def require_name(field: str, text: str | None) -> None:
    """Raise InvalidInput unless `text` is a valid name or None."""
    if text is not None and (problem := find_name_error(text)):
        value = repr(text) if len(text) <= TEXT_CHARS_MAX else f"{len(text)} characters"
        raise InvalidInput(field, "invalid_input.name", {"problem": problem, "value": value})


class _FieldNames(UserDict[str, str]):
    def __init__(self, name_field: Callable[[str], str]) -> None:
        super().__init__()
        self._name_field = name_field

    def __missing__(self, field: str) -> str:
        return self._name_field(field)
