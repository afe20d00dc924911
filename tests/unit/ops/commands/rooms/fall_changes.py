"""Build, preview and apply changes on a `FallCampus`."""

from es.replication.fold import Fold
from ops.services.bookings.booking_editor import BookingEditor, build_release_command
from ops.services.bookings.correction_effects import applied_effects, dry_run, require_previewed_outcome
from ops.services.bookings.correction_scope import CorrectionScope
from ops.text.effects import effects_in_words
from ops.text.translations import get_translations
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.moment import Moment
from projections.rooms.queries.effects import current_booking
from tests.unit.rooms.fall_campus import october

EN, ES = get_translations("en"), get_translations("es")
TODAY = october(13)
FROM_TODAY = CorrectionScope(today=TODAY)
ALGEBRA = 1, "Algebra"


def tried(campus, command, today=None):
    state = Fold([campus.machine])
    for batch in campus.batches:
        state.apply(batch)
    return dry_run(state, command, today and Moment(today, 0))


def on(day):
    return CorrectionScope(day, day, today=TODAY)


def booking(campus, name="Algebra"):
    return current_booking(campus.history, 1, name)[1]


def amend(campus, scope=FROM_TODAY, **values):
    return BookingEditor(booking(campus), campus.command()).build_amendment(scope, **values)


def release(campus, scope, name="Algebra"):
    return build_release_command(campus.command(), (1, name), booking(campus, name), scope)


def apply(campus, command):
    """Apply a command, check that its answer equals its preview, and return the phrases that describe it."""
    preview = tried(campus, command, TODAY)
    assert preview.refusal is None
    campus.do(require_previewed_outcome(command, preview) if isinstance(command, CorrectPlacements) else command)
    effects = applied_effects(campus.history, command, campus.batches[-1].last_seq, TODAY)
    # This campus records no moments, so the answer cannot tell which meetings had ended.
    assert effects == [effect._replace(past=()) for effect in preview.effects]
    english, spanish = (
        [text for effect in effects for text in effects_in_words(effect, translate)] for translate in (EN, ES)
    )
    assert len(english) == len(spanish) and not set(english) & set(spanish)
    return english
