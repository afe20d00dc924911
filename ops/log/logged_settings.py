"""Read from a log the settings that take precedence over `aulario.toml`."""

from nodes.config.cluster import LoggedSettings
from projections.rooms.history.store import RequestHistory


def logged_settings_from_history(history: RequestHistory) -> LoggedSettings:
    directory = history.directory
    terms_with_rules = tuple(term for term in history.terms if history.rules(term) is not None)
    last_days = {}
    for name, term in history.terms.items():
        if term.closed_seq is None and (calendar := term.calendar_at(history.seq)):
            last_days[name] = str(calendar.last)
    return LoggedSettings(
        is_known=directory.is_active,
        term=directory.current_term,
        faculties=dict(directory.faculties),
        format_level=directory.format_level,
        terms_with_rules=terms_with_rules,
        time_zone=directory.time_zone,
        last_days=last_days,
    )
