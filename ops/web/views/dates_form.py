"""Read the forms of the page of a term's dates."""

from starlette.datastructures import FormData

from es.name_validation import clean_text
from ops.config.time_zone import configured_zone, zone_name
from ops.services.terms.date_changes import DateChange, with_exchange
from ops.services.terms.time_zone import list_zone_names
from ops.web.form_edits import FormEdit, read_edit
from projections.rooms.domain.term_calendar import Break, TermCalendar, parse_date


def find_edited_break(calendar: TermCalendar | None, day: str) -> Break | None:
    """Return the break of one day, written as YYYY-MM-DD, whose classes the user wants to move."""
    breaks = calendar.breaks if calendar else ()
    return next((each for each in breaks if str(each.first) == str(each.last) == day), None)


def read_dates_edit(form: FormData, calendar: TermCalendar | None, edited_break: Break | None) -> FormEdit:
    """Read the changes of the first day, the last day, the zone, and the date of a break's classes.

    An empty zone changes nothing.
    """
    # A zone that only this machine has counts as a change, so that saving records it for all machines.
    zone = configured_zone() or ("" if zone_name() in list_zone_names() else zone_name())
    current = {"desde": "", "hasta": "", "zona": zone}
    if calendar is not None:
        current |= {"desde": str(calendar.first), "hasta": str(calendar.last)}
    if edited_break is not None:
        current["traslado"] = str(edited_break.classes_meet_on or "")
    submitted = {name: clean_text(str(form[name])) for name in current if name in form}
    if not submitted.get("zona"):
        submitted.pop("zona", None)
    return read_edit(form, submitted, current)


def date_change_from_form(form: FormData, edit: FormEdit, calendar: TermCalendar | None) -> DateChange:
    """Read whichever of the page's forms of dates was posted. Raises InvalidDates."""
    values = {name: clean_text(str(value)) for name, value in form.items()}
    if "quita" in values:
        return DateChange(drops=(values["quita"],))
    if "pausa" in values:
        first = values.get("inicio", "")
        fields = first, values.get("fin") or first, values["pausa"]
        return DateChange(pauses=((*fields, values["clases"]) if values.get("clases") else fields,))
    if "receso" in values:
        # Without a current value, the break has been removed, which `with_exchange` reports.
        class_day = edit.values.get("traslado")
        holiday = parse_date(values["receso"])
        return with_exchange(DateChange(), calendar, holiday, parse_date(class_day) if class_day else None)
    return DateChange(first=edit.changes.get("desde"), last=edit.changes.get("hasta"), zone=edit.changes.get("zona"))
