"""Hand-written schedules in which the primary seems gone or stuck (R5, R7, R21), by the mutant detected."""

_BACKUP_LOSES_A_COMMIT = """
> run 1000
> hold Frame a -> b
> lie b 1000
> credit x 5 at a
> run 200
> pass Frame
> credit y 5 at a
> run 20
> hold Fetch b -> a
> crash b
> restart b
> release Frame
"""

_FALSE_SIGNAL_THEN_DETECTION = """
> run 60
> cut a w
> gone a w b
> run 30
> release Fetch
> run 20
"""

TAKEOVER_SCHEDULES: dict[str, str] = {
    # The takeover, the write and the read all happen between two beacons.
    "read confirmed by an earlier beacon": """
> run 1010
> cut a b
> cut a w
> gone a w b
> run 20
> credit x 5 at b
> run 10
> total at a
> run 20
""",
    # A delayed batch matches the restarted backup's log, but only a beacon shows how much has committed.
    "early takeover without a beacon": _BACKUP_LOSES_A_COMMIT + "> hold Beacon a -> b" + _FALSE_SIGNAL_THEN_DETECTION,
    "early takeover without the commits": _BACKUP_LOSES_A_COMMIT + _FALSE_SIGNAL_THEN_DETECTION,
    # The successor has stored the credit, but has not learned that it committed.
    "position before the first batch": """
> run 1010
> credit x 5 at a
> run 20
> crash a
> gone a w b
> hold Registered w -> b
> run 30
> stall b 50
> release Registered
> run 5
> probe b
> run 100
""",
    # Each server believes that the other has exited, and the backup reaches the witness first.
    "read without a departed backup": """
> run 1010
> cut a b
> cut a w
> gone b a
> gone a w b
> run 30
> credit x 5 at b
> run 20
> total at a
> run 20
""",
    # The primary must keep its role, because the witness could record neither a successor nor its return.
    "takeover invited without a write": """
> run 1000
> fail w 5000
> leave a
> run 1000
> await a 0
""",
    # In the others, one signal is cancelled before the second arrives, so the primary keeps its role.
    "gone despite a beacon": """
> run 1000
> gone a b
> run 60
> pause a 200
> gone a w
> run 300
> await a 0
""",
    "gone despite a handshake": """
> run 1010
> pause a 200
> gone a b
> connected a b
> gone a w
> run 300
> await a 0
""",
    "gone despite a heartbeat": """
> run 1000
> gone a w
> run 110
> gone a b
> run 300
> await a 0
""",
    # Server b takes over in vain after 6.5 s. It must still be the primary when the links return.
    "wait not doubled": """
> servers a b c
> min_copies 3
> run 1000
> hold Prevote c -> w
> cut a b
> cut b c
> run 15000
> mend
> await b 1000
""",
}
