"""The violations that are allowed, each with a narrow condition and its reason.

A condition looks only at what users did, and at the timetables. It never trusts what the product reported, because a
false report would then excuse itself.
"""

from tests.laws.exceptions import by_hand, progress, side_effects  # noqa: F401 - they fill the table
from tests.laws.exceptions.table import EXCEPTIONS

# The first exception that applies is used, so those that hide the most come last.
EXCEPTIONS.sort(key=lambda each: (each.ends_history, each.skips_section))
