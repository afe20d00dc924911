"""The part of the stored sample log that cancels meetings of a denied class. It needs format level 7."""

from projections.rooms.commands import Amendment, CorrectPlacements, OpenTerm, Release, Reserve, SetTermDates
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times
from projections.rooms.domain.origin import origin_of_answer
from projections.rooms.domain.requirements import Requirements

TERM = "denied classes"
OPERATOR = "operator:ana"


def add_denied_class_history(send, read_history):
    """Cancel and restore meetings of a denied class, which is denied again and then gets the term's only room."""

    def request(name, replaces="", times="08:00-10:00", last=""):
        origin = origin_of_answer(read_history().bookings_with_id(replaces)[0].number) if replaces else ()
        hours = parse_meeting_times([f"{day} {times}" for day in DAYS])
        requirements = Requirements(hours=hours, group=name, last=last, origin=origin)
        send(Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, False, requirements, accept=True))

    def amend(name, day, **change):
        amendments = (Amendment(1, name, **change),)
        send(
            CorrectPlacements(
                f"{name} {day} {min(change)}", TERM, OPERATOR, "ill", amendments=amendments, first=day, last=day
            )
        )

    send(OpenTerm("open denied classes", TERM, (Room("Only", "classroom", "North", 40),), OPERATOR))
    send(SetTermDates("dates of denied classes", TERM, OPERATOR, "2043-09-01", "2043-09-30"))
    request("rival")
    request("first denial")
    for day in (10, 11):
        amend("first denial", f"2043-09-{day}", cancels=True)
    request("unrelated")
    amend("unrelated", "2043-09-15", cancels=True)
    amend("unrelated", "2043-09-15", restores=(("2043-09-15", 480, 600),))
    amend("unrelated", "2043-09-16", cancels=True)
    request("unrelated, later", "unrelated", "09:00-11:00", last="2043-09-25")
    request("second denial", "first denial")
    amend("second denial", "2043-09-12", cancels=True)
    amend("second denial", "2043-09-10", restores=(("2043-09-10", 480, 600),))
    send(Release("rival", 1, OPERATOR, "moved online"))
    request("unrelated, earlier", "unrelated, later", "07:00-09:30", last="2043-09-24")
    send(Release("unrelated, earlier", 1, OPERATOR, "moved online"))
    request("placed", "second denial")
