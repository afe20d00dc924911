"""Forms whose command the cluster does not answer in time."""

import re
from html import unescape
from urllib.parse import urlencode

from ops.cluster.sign_in_codes import create_sign_in_code
from ops.web.actions.commands import CommandSender
from tests.unit.rooms.spring_campus import TERM, TODAY
from tests.web.public_site import PublicSite, campus_with


def test_waiting_page_repeats_a_hold_instead_of_booking_the_rooms(tmp_path, monkeypatch):
    commands = []

    async def no_reply(_sender, _faculty_id, command, _on_start, _person):
        commands.append(command)

    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")
    for method in ("send_room_request", "decide"):
        monkeypatch.setattr(CommandSender, method, no_reply)
    site = PublicSite(campus_with("Arts", 3), tmp_path)
    cookie = f"aulario-http={site.people.sign_in(create_sign_in_code(tmp_path))}"
    fields = {"facultad": 1, "programa": "Algebra", "salones": 1, "periodo": TERM, "id": "slow"}
    reply = site.send("/pedir/antes", "POST", urlencode(fields), cookie=cookie)

    page = site.send(reply.location, cookie=cookie).text
    [(action, inputs)] = re.findall(r'<form id="again" method="post" action="(.*?)">(.*?)</form>', page, re.DOTALL)
    fields = {name: unescape(value) for name, value in re.findall(r'name="(\w+)" value="(.*?)"', inputs)}
    site.send(action, "POST", urlencode(fields), cookie=cookie)
    first, second = commands
    assert second == first
