"""Tell the sections that a list has dropped from those that it does not cover.

A department's list lacks the rest of its faculty, and those sections would hide the few that the department dropped.
"""

from collections.abc import Iterable

from ops.lists.request_import import RequestImport
from ops.services.imports.import_results import RowResult
from projections.rooms.domain.name_matching import name_key


def split_by_listed_course(
    missing_rows: Iterable[RowResult], parsed_file: RequestImport
) -> tuple[list[RowResult], list[RowResult]]:
    """Return the missing sections of courses that the file names, and the other ones."""
    listed_courses = _listed_courses(parsed_file)
    related_rows = []
    other_rows = []
    for row in missing_rows:
        if listed_courses.isdisjoint(_courses_of_row(row)):
            other_rows.append(row)
        else:
            related_rows.append(row)
    return related_rows, other_rows


def _listed_courses(parsed_file: RequestImport) -> set[str]:
    courses = {name_key(request.program) for request in parsed_file.requests}
    courses.update(name_key(row.program) for row in parsed_file.skipped_rows)
    for members, _ in parsed_file.combined_listings:
        courses.update(name_key(member.program) for member in members)
    for section in parsed_file.roomless_sections:
        courses |= _possible_courses(section.name)
    return courses


def _courses_of_row(row: RowResult) -> set[str]:
    if row.transaction_id is None or row.request is None:
        return _possible_courses(row.name)  # only this section has left a cross-listed class
    courses = {name_key(row.request.program)}
    for name in row.request.names[1:]:
        courses |= _possible_courses(name)
    return courses


def _possible_courses(section_name: str) -> set[str]:
    """Return the course keys that a full name may stand for, since its last word may be the section."""
    return {name_key(section_name), name_key(section_name.rsplit(" ", 1)[0])}
