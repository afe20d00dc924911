"""Count the classes of a list that have a room of their own department."""

from projections.rooms.decisions.blocking_requests import suitable_rooms
from projections.rooms.planning.preview_results import DepartmentCounts, RowsByIndex
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.policies.departments import has_departments, own_department_rooms
from projections.rooms.state.term import Term


def count_department_rooms(dry_run: DryRun, term: Term, rows: RowsByIndex) -> DepartmentCounts:
    """Count each booking once, by the rooms that it has after the import."""
    catalog = term.catalog
    if not has_departments(catalog):
        return DepartmentCounts()
    positions = {room: position for position, room in enumerate(catalog.ids)}
    has_own_room = {}
    for row in rows.values():
        if not row.has_room or row.is_refused:
            continue
        request, result = row.wish, row.result
        own_rooms = own_department_rooms(catalog, dry_run.course_names(*request.course), request.requirements)
        rooms = result.now or (*result.classrooms, *result.labs, *result.mobile)
        if any(own_rooms >> positions[room] & 1 for room in rooms if room in positions):
            has_own_room[row.request.key] = True
        elif own_rooms & suitable_rooms(catalog, request.faculty_id, request.requirements, is_lab=bool(request.labs)):
            has_own_room.setdefault(row.request.key, False)
    in_own_room = sum(has_own_room.values())
    return DepartmentCounts(in_own_room, len(has_own_room) - in_own_room)
