"""Rooms for a cluster whose tests both import rooms and book in terms that were not opened.

A cluster refuses the sample rooms once it has others. These are the same rooms, but one lab has another seat, so they
count as real.
"""

from projections.rooms.domain.catalog import default_catalog


def configured_rooms(directory):
    """Write the room list, and return the environment variable that configures it."""
    *rooms, last = default_catalog().rooms
    rooms.append(last._replace(seats=last.seats + 1))
    lines = [f"{room.id},{room.kind},{room.building},{room.seats}\n" for room in rooms]
    path = directory / "configured-rooms.csv"
    path.write_text("Room,Type,Building,Seats\n" + "".join(lines))
    return {"AULARIO_CATALOG": str(path)}
