"""Push live updates to open pages when new events are committed."""

from __future__ import annotations

from ops.web.hub import LiveUpdateHub
from ops.web.rooms.live.follower import HistoryUpdate
from ops.web.rooms.views.room_map import RoomMaps


def publish(hub: LiveUpdateHub, plans: RoomMaps, change: HistoryUpdate) -> None:
    """Publish the live updates for a change of the read model.

    `campus/TERM` carries the state of all rooms, and is sent only for terms that a page has requested. `request/NUMBER`
    and `log/` only signal that something changed.
    """
    for term in change.terms:
        if plans.is_shown(term):
            hub.publish(plans.news(term))
    for number in change.requests:
        hub.publish({"about": f"request/{number}"})
    hub.publish({"about": "log/", "seq": change.seq})
