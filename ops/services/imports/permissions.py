"""Check the rights to import and undo. A list has many commands, so it is checked before any is sent."""

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.principals import Principal
from ops.services.errors import Forbidden
from ops.services.plans import Actor
from projections.rooms.planning.preview_results import ListPreview


def operator_of(actor: Actor) -> Principal | None:
    return next((role for role in actor.roles if role.kind == "operator"), None)


def requestable_faculties(config: ClusterConfig, actor: Actor) -> dict[int, str]:
    """Return the names, by id, of the faculties for which the actor may request rooms."""
    names = config.faculty_names().items()
    return {number: name for number, name in names if actor.is_key or principals.program(number) in actor.roles}


def may_change_faculty(actor: Actor, faculty_id: int) -> bool:
    """Return whether the actor may change and release a faculty's bookings."""
    return operator_of(actor) is not None or principals.faculty(faculty_id) in actor.roles


def may_change_bookings(actor: Actor, preview: ListPreview) -> bool:
    """Return whether the actor may change the bookings that an import changes or releases, or has answers for."""
    faculty_ids = {*preview.changed_faculties, *(key[0] for key, _ in preview.options.answers)}
    return all(may_change_faculty(actor, faculty_id) for faculty_id in faculty_ids)


def require_permission(actor: Actor, preview: ListPreview, *, is_file: bool = True) -> None:
    """Raise Forbidden unless the actor may send all that a preview shows."""
    for faculty_id in {row.wish.faculty_id for row in preview.rows_to_send}:
        actor.require_role(principals.program(faculty_id))
    if preview.moves:
        actor.operator_role()
    if not may_change_bookings(actor, preview):
        action = "releasing missing sections"
        if preview.changed_rows:
            line = preview.changed_rows[0].wish.line
            action = (f"line {line}" if is_file else f"sections[{line - 1}]") + " has changed, and amending its request"
        raise Forbidden(f"{action} needs an operator or the faculty, and {actor.name} acts for neither")
