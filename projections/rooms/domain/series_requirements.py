"""Convert an edited `Series` to the requirements that are stored."""

from projections.rooms.domain.limits import DATES_MAX
from projections.rooms.domain.requested_dates import weekly_summary, with_schedule
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import Series, dated_span_of
from projections.rooms.domain.term_calendar import InvalidDates


def without_dates(requirements: Requirements) -> Requirements:
    return requirements._replace(
        skips_breaks=False, schedule=(), since="", first="", last="", dates=(), cancelled=(), series=()
    )


def with_series(stated: Requirements, series: Series) -> Requirements:
    """Return requirements with the schedule of `series`. `stated` has its first day, last day and weeks."""
    spans = series.to_schedule()
    dates = series.irregular_meetings
    if not spans:
        raise InvalidDates(f"there would be no meeting{stated.times_suffix}")
    if series.skips_breaks or not dates:
        regular_days = {meeting.day for meeting in series.occurrences(series.regular_spans)}
        missing = (*series.cancelled_meetings, *series.moved_meetings.values())
        cancelled = sorted({str(meeting.day) for meeting in missing if meeting.day not in regular_days})
        new = stated._replace(
            hours=series.latest_hours or stated.hours,
            dates=tuple(map(dated_span_of, dates)),
            cancelled=tuple(cancelled),
        )
    elif series.pattern and len(series.meetings) > DATES_MAX:  # an older series that names weeks, and meets in breaks
        new = stated._replace(dates=())
    else:
        # Outside a series, `dates` must list all meetings.
        series = series.as_dates() if series.pattern else series
        spans = series.to_schedule()
        hours, weeks = weekly_summary(spans, series.calendar)
        dates_listed = tuple(map(dated_span_of, series.irregular_meetings))
        new = without_dates(stated)._replace(hours=hours, weeks=weeks, dates=dates_listed)
    new = with_schedule(new, spans, series.skips_breaks, series.calendar)
    is_implied = Series.from_schedule(new, series.calendar) == series
    return new._replace(series=() if is_implied else series.to_stored())
