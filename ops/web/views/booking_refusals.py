"""The values with which the two booking forms are shown again after a refusal."""

from typing import Final
from uuid import uuid4

from nodes.rooms.wire.messages import Res
from ops.text.translations import Translations
from ops.web.views.localization import is_outage, refusal_query
from projections.rooms.commands import CONFLICT

FIRST_ID: Final = "anterior"
"""The query parameter with the id of the booking that the form made when it was first sent."""


def values_after_refusal(form_id: str, refusal: Res, translate: Translations) -> dict[str, str]:
    if refusal.code == CONFLICT:
        return values_after_reuse(form_id)
    # An earlier attempt may have succeeded just before an outage. With the same id, the next one cannot book twice.
    next_id = form_id if is_outage(refusal) else str(uuid4())
    return refusal_query(refusal, translate) | {"id": next_id}


def values_after_reuse(form_id: str) -> dict[str, str]:
    """Ask whether a form that was changed after Back corrects the first booking, or adds another."""
    return {"id": str(uuid4()), "rechazo": CONFLICT, FIRST_ID: form_id}
