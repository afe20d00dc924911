"""Observe the product's own check of each import, or turn it off."""

from contextlib import contextmanager
from unittest.mock import patch

from projections.rooms.planning.import_check import ImportCheck
from projections.rooms.planning.preview import ImportPreview
from tests.laws.timetable import section_of


@contextmanager
def recording_stops():
    """Yield a dictionary that gets the violation of each section that the block's last preview stops.

    The results of an import have these only in words.
    """
    stops = {}
    run = ImportPreview.run

    def run_and_record(*arguments, **options):
        preview = run(*arguments, **options)
        stops.clear()
        for row in preview.rows:
            for name in row.wish.names if row.violation else ():
                stops[section_of(name, row.wish.requirements.title)] = row.violation
        return preview

    with patch.object(ImportPreview, "run", run_and_record):
        yield stops


def without_check():
    return patch.object(ImportCheck, "is_needed", False)
