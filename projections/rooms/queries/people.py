"""Find the events and requests of a person or API token."""

from collections.abc import Collection

from es.name_validation import fold_for_search
from projections.rooms.history.store import RequestHistory


def known_people(history: RequestHistory) -> list[str]:
    """Return the names of all people and tokens in the log, sorted."""
    return sorted(history.people, key=lambda name: (fold_for_search(name), name))


def spellings_of_person(history: RequestHistory, name: str) -> set[str]:
    """Return the names in the log that differ from `name` at most in case and accents."""
    return {known for known in history.people if fold_for_search(known) == fold_for_search(name)}


def events_of_person(history: RequestHistory, name: str) -> set[int]:
    """Return the events that a person or token caused. Case and accents are ignored."""
    spellings = spellings_of_person(history, name)
    return {seq for seq, attribution in history.attributed_events() if attribution.name in spellings}


def requests_of_events(history: RequestHistory, seqs: Collection[int]) -> set[int]:
    """Return the numbers of the requests that these events decided, answered, changed or released."""
    return {step.after.number for seq in seqs for step in history.steps_at(seq)}


def creators_of_grants(history: RequestHistory) -> dict[str, str]:
    """Return the person who created each link, token or feed, by grant id, if the log names one."""
    creators = {}
    for seq in history.event_seqs(types=["GrantCreated"]):
        summary = history.event_summary(seq)
        person = history.person(seq)
        if summary is not None and person is not None:
            creators[dict(summary.body)["grant_id"]] = person
    return creators
