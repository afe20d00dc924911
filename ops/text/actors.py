"""Name the person, token or key behind an event."""

from ops.text.translations import Translations
from projections.rooms.domain.attribution import CONSOLE
from projections.rooms.history.store import RequestHistory


def person_in_words(history: RequestHistory, seq: int, translate: Translations) -> str:
    """Return the person or token that caused an event, or "" if the log has only a key."""
    attribution = history.attribution(seq)
    if attribution is None or not attribution.name or attribution.via == CONSOLE:  # the console's link has no name
        return ""
    return translate(f"people.via.{attribution.via}", name=attribution.name)


def actor_in_words(history: RequestHistory, seq: int, actor: str, translate: Translations) -> str:
    """Return who caused an event and in which role, such as `Olga Núñez · Operator (local)`."""
    person = person_in_words(history, seq, translate)
    role = role_in_words(history, actor, translate)
    attribution = history.attribution(seq)
    if attribution is not None and attribution.via == CONSOLE:
        # A console session is named after its key, such as an operator who books in a faculty's role.
        person = role_in_words(history, attribution.name, translate)
    if person and actor.startswith("web:"):
        return person  # the interface only relayed the change
    return f"{person} · {role}" if person not in ("", role) else role


def role_in_words(history: RequestHistory, actor: str, translate: Translations) -> str:
    """Return the display name of an event's actor: a faculty, an operator, a web interface or the cluster itself."""
    kind, _, name = actor.partition(":")
    if kind == "faculty" and name.isdecimal() and int(name) in history.faculties:
        return history.faculties[int(name)]
    if kind not in translate.table("people"):
        return translate("log.cluster")
    role = translate(f"people.{kind}")
    return f"{role} ({name})" if name else role
