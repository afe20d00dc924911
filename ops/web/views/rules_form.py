"""The fields of the form for rules, which have the names of the fields of TermRules."""

from collections.abc import Mapping
from typing import Any, Final

from starlette.datastructures import FormData

from es.name_validation import clean_text
from ops.lists.tables.cells import split_labels
from ops.services.terms.term_rules import format_opening_hours, parse_opening_hours
from ops.text.translations import Translations
from ops.web.form_edits import FormEdit, read_edit
from projections.rooms.domain.term_rules import (
    ANSWER_DAYS,
    DAYS_AHEAD,
    LONGEST_HOURS,
    NOTICE_HOURS,
    PENDING_MAX,
    TermRules,
)

_NUMBERS: Final = {"notice_hours": NOTICE_HOURS, "answer_days": ANSWER_DAYS, "pending_max": PENDING_MAX}
_LIMITS: Final = {"longest_hours": LONGEST_HOURS, "days_ahead": DAYS_AHEAD}
_ROOM_LISTS: Final = ("request_rooms", "without_approval")

FIELD_GROUPS: Final = {"numbers": _NUMBERS | _LIMITS, "optional": _LIMITS, "room_lists": _ROOM_LISTS}
"""The values that the template rule_fields.html needs."""


def read_rules_edit(form: FormData, current: Mapping[str, str]) -> FormEdit:
    return read_edit(form, {name: clean_text(str(form.get(name, ""))) for name in current}, current)


def find_rule_conflicts(edit: FormEdit, translate: Translations) -> dict[str, str]:
    return edit.conflict_errors(translate, translate.table("term_rules.statuses"))


def format_rule_values(rules: TermRules, status: str, translate: Translations) -> dict[str, str]:
    values = {name: str(getattr(rules, name)) for name in _NUMBERS}
    values |= {name: ", ".join(getattr(rules, name)) for name in _ROOM_LISTS}
    values |= {name: str(getattr(rules, name) or "") for name in _LIMITS}
    values["hours"] = format_opening_hours(rules.hours, translate.table("short_days"))
    values["lock_past"] = "1" if rules.lock_past else ""
    values["status"] = status
    return values


def parse_rule_values(values: Mapping[str, str], translate: Translations) -> tuple[dict[str, Any], dict[str, str]]:
    """Return the fields of the rules, and a message for each invalid one."""
    fields: dict[str, Any] = {"lock_past": bool(values["lock_past"])}
    errors = {}
    try:
        fields["hours"] = parse_opening_hours(values["hours"])
    except ValueError:
        errors["hours"] = translate("term_rules.bad_hours")
    for name, allowed in (_NUMBERS | _LIMITS).items():
        if name in _LIMITS and not values[name]:
            fields[name] = 0
        elif values[name] in map(str, allowed):
            fields[name] = int(values[name])
        else:
            errors[name] = translate("term_rules.bad_number", least=allowed[0], most=allowed[-1])
    for name in _ROOM_LISTS:
        fields[name] = tuple(split_labels(values[name]))
    return fields, errors
