"""Find what a user changed in a form that shows a stored record, so that saving it keeps a colleague's change.

A form carries the values that it showed in hidden fields (the macro `shown_fields`). Comparing them with the submitted
and the current values gives the user's changes, and the fields that someone else has changed too.
"""

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from starlette.datastructures import FormData

from es.name_validation import clean_text
from ops.text.translations import Translations

_SHOWN_PREFIX: Final = "shown_"


class FormEdit(NamedTuple):
    """A record's current values as texts, the user's changes, and the changed fields that someone else has changed."""

    current: Mapping[str, str]
    changes: Mapping[str, str]
    conflicts: tuple[str, ...] = ()

    @property
    def values(self) -> dict[str, str]:
        """The values to show or to save: the current ones, with the user's changes."""
        return {**self.current, **self.changes}

    def conflict_errors(self, translate: Translations, labels: Mapping[str, str] | None = None) -> dict[str, str]:
        """Return a message for each conflict. `labels` has the words for values that are codes."""
        errors = {}
        for name in self.conflicts:
            value = (labels or {}).get(self.current[name], self.current[name])
            errors[name] = translate("form_edit.changed", value=value) if value else translate("form_edit.cleared")
        return errors


def compare_values(shown: Mapping[str, str], submitted: Mapping[str, str], current: Mapping[str, str]) -> FormEdit:
    changes = {name: text for name, text in submitted.items() if text != clean_text(shown[name])}
    conflicts = []
    for name, text in changes.items():
        if clean_text(current[name]) not in (clean_text(shown[name]), text):
            conflicts.append(name)
    return FormEdit(current, changes, tuple(conflicts))


def read_edit(form: FormData, submitted: Mapping[str, str], current: Mapping[str, str]) -> FormEdit:
    """Compare the `submitted` values with those that the form showed. Without a hidden field, that is the current."""
    shown = {name: str(form.get(_SHOWN_PREFIX + name, current[name])) for name in submitted}
    return compare_values(shown, submitted, current)


def merge_checkboxes(form: FormData, name: str, current: Collection[str]) -> list[str]:
    """Apply the boxes that the user checked and cleared to the current choice. The values must have no spaces."""
    shown = set(str(form.get(_SHOWN_PREFIX + name, " ".join(current))).split())
    submitted = set(map(str, form.getlist(name)))
    return sorted((set(current) | (submitted - shown)) - (shown - submitted))
