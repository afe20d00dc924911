"""List the meetings that each correction or release removed and added: python changed_meetings.py BACKUP"""

import sys

import aulario

with aulario.open_log(sys.argv[1]) as log:
    for event in log.events(types=["Corrected", "Released"]):
        body = event.body
        subjects = [body] if event.type == "Released" else [*body["changes"], *body.get("amendments", [])]
        for faculty, booking in sorted({(each["faculty_id"], each["transaction_id"]) for each in subjects}):
            before = log.meetings(booking, faculty=faculty, at=event.seq - 1)
            after = log.meetings(booking, faculty=faculty, at=event.seq)
            print(f"{event.time:%Y-%m-%d} {booking}: {body['reason']}")
            for sign, meetings, others in (("-", before, after), ("+", after, before)):
                for meeting in meetings:
                    if meeting not in others:
                        print(f"  {sign} {meeting.start:%Y-%m-%d %H:%M}-{meeting.end:%H:%M} {meeting.room}")
