"""The public timetable of a `SpringCampus`, without a cluster."""

import asyncio
import re
from dataclasses import replace
from html import unescape
from typing import NamedTuple
from urllib.parse import quote, unquote, urlsplit

from nodes.config.cluster import single_host_config
from nodes.config.web_proxy import WebConfig
from ops.web.api import app as api_app
from ops.web.authentication import UserSessions
from ops.web.live.log_follower import LogFollower
from ops.web.rooms import app as rooms_app
from ops.web.server import build_asgi_app
from projections.rooms.commands import Amendment, CorrectPlacements, PlacementChange
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.spring_campus import MONDAY, TERM, SpringCampus, on

DAY = "2027-03-15"


class Reply(NamedTuple):
    status: int
    location: str
    text: str
    etag: str
    headers: tuple[tuple[bytes, bytes], ...]


class PublicSite:
    """The pages, called in this process by a visitor who has not signed in."""

    def __init__(self, campus, directory, *, is_public=True, university="", term=TERM):
        config = single_host_config(directory, cluster_id="campus", faculties=2)
        web = WebConfig(public_timetable=is_public, university=university)
        config = replace(config, term=term, security="none", web=web)
        self.campus, self.follower, self.people = campus, LogFollower(config), UserSessions(config, directory)
        # `send` applies the campus's events itself. Calendars are refused until a log has been read.
        self.follower._has_caught_up = True
        self.follower._last_live_wall_us = 1
        self.parts = [app.build_app(config, directory, self.follower) for app in (rooms_app, api_app)]
        self.app, _ = build_asgi_app(self.parts, self.people)

    def send(self, url, method="GET", body="", scheme="http", **headers):
        for batch in self.campus.batches:
            if batch.first_seq > self.follower.history.seq:
                self.follower.history.apply(batch)
        path, query = urlsplit(url)[2:4]
        headers = {"host": "localhost", "accept-language": "en", "sec-fetch-site": "same-origin"} | headers
        headers["content-type"] = "application/x-www-form-urlencoded"
        scope = {
            "type": "http",
            "method": method,
            "scheme": scheme,
            "path": unquote(path),
            "raw_path": path.encode(),
            "query_string": quote(query, safe="=&%+:").encode(),
            "server": ("localhost", 80),
            "headers": [(name.encode(), value.encode()) for name, value in headers.items()],
        }
        incoming, messages = asyncio.Queue(), []
        incoming.put_nowait({"type": "http.request", "body": body.encode()})

        async def collect(message):
            messages.append(message)

        asyncio.run(self.app(scope, incoming.get, collect))
        text = b"".join(message.get("body", b"") for message in messages).decode()
        headers = {name.decode(): value.decode() for name, value in messages[0]["headers"]}
        all_headers = tuple(messages[0]["headers"])
        return Reply(messages[0]["status"], headers.get("location", ""), text, headers.get("etag", ""), all_headers)


def targets_in(reply):
    """Return the URLs of a page's links, forms and files, or of a redirect."""
    urls = [reply.location, *re.findall(r'\b(?:href|src|action)="([^"]*)"', reply.text)]
    return [unescape(url).removeprefix("webcal://localhost") for url in urls if url and not url.startswith("#")]


def crawl(site, urls):
    """Return the replies to these URLs and to all that they lead to, except for other dates than DAY."""
    replies, waiting = {}, list(urls)
    while waiting:
        url = waiting.pop()
        if url not in replies and set(re.findall(r"fecha=([\d-]+)", url)) <= {DAY}:
            replies[url] = site.send(url)
            waiting += targets_in(replies[url])
    return replies


def campus_with(secret, seats):
    """Return a campus on which only what visitors must not see depends on the arguments."""
    campus = SpringCampus()
    program_ids = {}

    def request(name, program, *, accept=True, rooms=1, **fields):
        details = (("contact", secret), ("instructor", f"Dr {secret}"), ("title", fields.pop("title")))
        requirements = Requirements(**{"hours": MONDAY, "seats": seats, "details": details} | fields)
        campus.reserve(
            f"{secret}-{name}",
            rooms,
            0,
            term=TERM,
            faculty=f"School of {secret}",
            program=program,
            program_id=program_ids.setdefault(program, len(campus.batches)),
            fit=requirements,
            accept=accept,
        )
        return 1, f"{secret}-{name}"

    def correct(**fields):
        campus.do(CorrectPlacements(f"{secret}-{len(campus.batches)}", TERM, f"operator:{secret}", secret, **fields))

    algebra = request("algebra", "Algebra", title="Rings <i>", group="01")
    botany = request("botany", "Botany", title="Ferns")
    for number in range(seats):  # these change the numbers of the later requests
        request(f"denied-{number}", f"{secret} denied", title=f"{secret} denied", rooms=3)
    chess = request("chess", "Chess", title="Openings", hours=parse_meeting_times(["MO 12:00-13:00"]))
    drama = request("drama", "Drama", title="Ibsen", hours=parse_meeting_times(["MO 14:00-15:00"]))
    request("talk", "Talk", title="Open day", hours=(), dates=(("2027-03-16", 600, 660),))
    correct(changes=(PlacementChange(*botany, "A2", "A3"),), **on(DAY))
    correct(amendments=(Amendment(*chess, cancels=True),), **on(DAY))
    correct(changes=(PlacementChange(*drama, "A1", ""),), allow_unplaced=True, **on(DAY))
    correct(closes=("A2",), **on(DAY))
    if seats > 5:  # too many for any room
        correct(amendments=(Amendment(*algebra, seats=77),), allow_unplaced=True)
    request(
        "held", f"{secret} held", title=f"{secret} held", hours=parse_meeting_times(["MO 10:00-11:00"]), accept=False
    )
    late = parse_meeting_times(["SU 21:00-22:00"])  # outside the usual days and hours
    request("late", f"{secret} late", title=f"{secret} late", hours=late, accept=False)
    return campus
