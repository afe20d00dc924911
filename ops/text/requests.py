"""Describe the reason for a request's result, for web pages and the terminal."""

from __future__ import annotations

from typing import Final

from markupsafe import Markup

from ops.text.times import days_in_words, listed, weeks_in_words, when_in_words
from ops.text.translations import Translations, texts_of
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.queries.explanations import FEWER, MOBILE, NOT_ENOUGH, WHOLE, ResultExplanation

HAD_MAX: Final = 3
"""The maximum number of occupying requests named per room."""


def in_words(reason: ResultExplanation, language: str, *, is_page: bool = False) -> str:
    """Describe a reason in `language`, one of `ops.text.translations.LANGUAGES`.

    With `is_page`, return HTML markup that links to the other requests mentioned.
    """
    say = texts_of(language)
    free = reason.free_classrooms, reason.free_labs
    fitting = "" if reason.fit is None else "_fitting"
    left = say(f"reason.left{fitting}", count=sum(free), rooms=rooms_in_words(say, *free, is_whole=sum(free) > 1))
    asked = asked_in_words(say, reason.asked_classrooms, reason.asked_labs, reason.fit)
    sentences = [say("reason.asked", rooms=asked)]
    if reason.code in (NOT_ENOUGH, FEWER):
        sentences.append(say("reason.not_enough", left=left, count=reason.missing))
        if reason.shared:
            sentences.append(say("reason.shared", count=reason.shared))
        if reason.taken:
            sentences.append(_taken_in_words(reason, say, is_page=is_page))
    else:
        sentences.append(say("reason.enough" if reason.code == MOBILE else "reason.whole", left=left))
    if reason.code == FEWER:
        given = rooms_in_words(say, reason.classrooms + reason.mobile, reason.labs)
        sentences.append(say("reason.fewer", rooms=given))
    if reason.kept and reason.code != WHOLE:
        sentences.append(say("reason.kept", count=reason.kept, faculties=", ".join(reason.kept_for)))
    if reason.mobile:
        sentences.append(say("reason.mobile", count=reason.mobile))
    if reason.building is not None:
        sentences.append(say(f"reason.together{fitting}", building=reason.building))
    elif reason.code != NOT_ENOUGH:
        sentences.append(say("reason.apart"))
    return (Markup(" ") if is_page else " ").join(sentences)


def _taken_in_words(reason: ResultExplanation, say: Translations, *, is_page: bool) -> str:
    """Describe the suitable rooms that were unavailable, and the requests that occupied them."""
    speak, text = (say.html, Markup) if is_page else (say, str)
    parts = []
    for rooms, by in reason.taken:
        who: list[str] = []
        names = listed(rooms, say)
        for one in by[:HAD_MAX]:
            link = Markup('<a href="/solicitudes/{}">{}</a>').format(one.request, one.called)
            called, when = link if is_page else one.called, when_in_words(one.hours, say)
            who.append(speak("reason.had_too" if who else "reason.had", program=called, when=when))
        if more := len(by[HAD_MAX:]):
            who.append(speak("reason.more", count=more))
        if who:
            parts.append(speak("reason.taken_by", rooms=names, who=text(", ").join(who)))
        else:
            parts.append(speak("reason.taken_closed", count=len(rooms), rooms=names))
    if reason.taken_more:
        parts.append(speak("reason.more", count=reason.taken_more))
    count = sum(len(one.rooms) for one in reason.taken) + reason.taken_more
    return speak("reason.taken", count=count, rooms=text("; ").join(parts))


def asked_in_words(say: Translations, classrooms: int, labs: int, fit: Requirements | None) -> str:
    """Describe a request as a phrase: its room counts, requirements, section and meeting times."""
    seats, needs, wishes, hours, group, weeks, *_ = fit or ANY
    asked = rooms_in_words(say, classrooms, labs)
    if needed := [*([say("reason.seats", count=seats)] if seats else ()), *needs]:
        asked = say("reason.needs", count=classrooms + labs, rooms=asked, labels=listed(needed, say))
    if wishes:
        asked = say("reason.wishes", rooms=asked, labels=", ".join(wishes))
    if group:
        asked = say("reason.group", rooms=asked, group=group)
    if weeks:
        days, count = days_in_words(hours, say), weeks.bit_count()
        return say("reason.hours_in_weeks", count=count, rooms=asked, hours=days, weeks=weeks_in_words(weeks))
    return say("reason.hours", rooms=asked, hours=days_in_words(hours, say)) if hours else asked


def rooms_in_words(say: Translations, classrooms: int, labs: int, *, is_whole: bool = False) -> str:
    """Describe a number of classrooms and labs. A zero count comes last, and is omitted unless `is_whole`."""
    some, others = say("reason.classrooms", count=classrooms), say("reason.labs", count=labs)
    if not classrooms:
        some, others = others, some
    return say("reason.both", some=some, others=others) if is_whole or (classrooms and labs) else some
