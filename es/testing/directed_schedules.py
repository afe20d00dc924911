"""Hand-written schedules for situations that random schedules rarely reach.

In each one, a single protocol rule prevents a failure. The correct protocol passes them all, and the mutant that breaks
the rule fails. See `es.testing.scripted_scenario` for the script syntax.
"""

from es.testing.replacement_schedules import REPLACEMENT_SCHEDULES
from es.testing.reserve_schedules import RESERVE_SCHEDULES
from es.testing.takeover_schedules import TAKEOVER_SCHEDULES

DIRECTED: dict[str, str] = {
    "late promise": """
# A backup that has claimed the next epoch no longer acknowledges the current primary's beacons (R5).
> run 1000
> cut a w
> hold Beacon a -> b
> run 400
> hold Registered w -> b
> run 300
> release Beacon
> run 60
> cut b -> a
> release Registered
> run 20
> credit x 5 at b
> run 20
> total at a
> run 20
""",
    "unconfirmed read": """
# An isolated primary stops serving reads before another node can lead (R7).
> run 1000
> cut a w
> cut a b
> run 10
# The takeover is early, because a later read would also wait for a's probe (R21).
> gone a b w
> run 100
> credit x 5 at b
> run 20
> total at a
> run 20
""",
    "acknowledgement of any epoch": """
# An acknowledgement from a past epoch is invalid, because the backup's log may have been truncated (R1, R2).
> run 1000
> hold Ack b -> a
> stall a 30
> credit u 1 at a
> run 5
> credit v 1 at a
> credit x 1 at a
> credit y 1 at a
> credit z 1 at a
> run 5
> stall a 2000
> run 150
> crash a
> restart a
> run 60
> hold Frame a -> b
> hold Batches a -> b
> credit p 1 at a
> run 20
> credit q 1 at a
> run 20
> release Ack
> run 1000
""",
    "no epoch fence": """
# A frame from a past epoch fits the backup's chain, but the primary lost that batch and continues without it (R2).
> run 1000
> hold Frame a -> b
> stall a 2000
> credit x 5 at a
> run 20
> crash a
> hold Batches a -> b
> restart a
> run 60
> release Frame
> run 100
> release Batches
> run 1000
""",
    "hash not checked": """
# A former primary's log is as long as its successor's, but ends with other events (R2).
> run 1000
> hold Frame a -> b
> credit p 1 at a
> credit q 1 at a
> run 20
> crash a
> drop Frame
> run 700
> hold Mismatch b -> a
> restart a
> run 200
""",
    "cut batch read from the log": """
# A rejoining node ignores truncated batches that are still on its disk, and late replies about them (R8).
> run 1000
> hold Frame a -> b
> credit p 1 at a
> run 20
> crash a
> drop Frame
> run 700
> credit q 2 at b
> credit r 3 at b
> run 50
> hold Batches b -> a
> restart a
> run 30
> hold Mismatch b -> a
> run 250
> stall a 500
> release Batches
> run 10
> release Mismatch
> run 1500
""",
    "write counted beyond a cut": """
# Writes in flight during a truncation are durable only up to the truncation point. They complete later, while the
# batches that replace theirs are not yet on disk (R2, R8).
> run 1000
> stall b 100
> stall a 2500
> credit u0 1 at a
> credit u1 1 at a
> credit u2 1 at a
> credit u3 1 at a
> credit u4 1 at a
> credit u5 1 at a
> run 10
> stall b 280
> crash a
> restart a
> run 190
> credit p 1 at a
> run 90
> crash b
> crash a
> restart b
> run 1500
""",
    "pending given up without asking": """
# A pending backup stays required until the witness says otherwise, because the swap that adds it to the in-sync set may
# have succeeded with a delayed reply (R4).
> run 1000
> crash b
> run 1000
> hold CompareAndSwap a -> w
> restart b
> run 200
> cut a b
> run 600
> credit x 5 at a
> run 30
> release CompareAndSwap
> run 5
> crash a
> run 1000
""",
    "promise not stored": """
# A backup remembers its claim on the next epoch across a restart, and acknowledges no more beacons (R5).
> run 1000
> cut a w
> hold Beacon a -> b
> hold CompareAndSwap b -> w
> run 700
> crash b
> restart b
> release Beacon
> run 10
> cut a b
> release CompareAndSwap
> run 130
> credit x 5 at b
> run 20
> total at a
> run 20
""",
    "no grace after the own start": """
# A backup that has just started cannot know how long the primary has been silent, so it waits a full grace period (R5).
> run 1020
> cut a w
> run 700
> crash b
> cut a b
> restart b
> run 100
> mend
> run 300
> await a 0
""",
    "grant after the primary spoke": """
# A grant means that the witness has not heard the primary. It is void if the backup has heard it since (R5).
> run 1000
> cut a w
> hold Beacon a -> b
> hold Granted w -> b
> run 700
> release Beacon
> run 20
> release Granted
> run 60
> mend
> run 300
> await a 0
""",
    "witness grants without silence": """
# A primary that the witness can hear is not replaced just because its backup cannot. Replacing it would be safe, but
# every link failure would then cause a failover (R5).
> run 1000
> hold CompareAndSwap a -> w
> cut a b
> run 900
> release CompareAndSwap
> run 100
> await a 0
""",
    "no start barrier of the witness": """
# A primary is not replaced just because the witness was down during its last heartbeat. This rule protects
# availability, not safety (R5).
> run 1000
> hold CompareAndSwap a -> w
> cut a b
> run 520
> crash w
> hold Heartbeat a -> w
> restart w
> run 60
> release Heartbeat
> run 100
> release CompareAndSwap
> run 100
> await a 0
""",
    "late acknowledgement confirms a read": """
# An acknowledgement confirms only the reads before its beacon, however late it arrives (R7).
> run 1000
> cut a w
> hold BeaconAck b -> a
> run 100
> cut a b
> run 10
# The takeover is early, because a later read would also wait for a's probe (R21).
> gone a b w
> run 100
> credit x 5 at b
> run 20
> total at a
> run 5
> release BeaconAck
> run 20
""",
    "read without a pending backup": """
# A pending backup may lead as soon as the witness adds it to the in-sync set, before the primary knows (R4, R7).
> run 1000
> crash b
> run 1000
> hold Registered w -> a
> hold Outdated b -> a
> restart b
> run 250
> cut a b
> cut a w
# After a pause, a does not know that it is cut off, so it accepts a read of its position.
> pause a 850
> run 900
> credit x 5 at b
> run 20
> probe a
> run 20
""",
    "clock read once a turn": """
# A backup that was frozen reads the clock again before it handles a beacon, or it would take over too early (R5).
> run 1000
> cut a w
> run 510
> freeze b 380 beacons
> run 385
> cut a b
> run 190
> mend
> run 300
> await a 0
""",
    "late acknowledgement of a replaced disk": """
# An acknowledgement from a replaced disk arrives after the new disk has made contact. It must not count (R1).
> run 1000
> hold Ack b -> a
> hold BeaconAck b -> a
> credit x 5 at a
> run 20
> hold Batches a -> b
> crash b keep 9
> wipe b
> restart b
> run 30
> release Ack
> run 20
""",
    "replaced disk counted": """
# The disk of a pending backup is replaced within one epoch. Its two incarnations count as one copy (R1).
> run 1000
> crash b
> run 600
> hold CompareAndSwap a -> w
> restart b
> run 150
> stall a 300
> credit x 5 at a
> run 20
> crash b keep 9
> wipe b
> restart b
> run 320
""",
    "swap of an earlier life": """
# A restarted primary claims and starts the next epoch, restarts again and claims the same epoch. The witness's reply
# about that epoch belongs to the previous process run (R6).
> run 1000
> crash a
> hold CompareAndSwap a -> w
> restart a
> run 10
> hold Registered w -> a
> run 120
> pass Registered
> stall a 200
> release CompareAndSwap
> run 10
> crash a
> restart a
> release Registered
> run 500
""",
    "hint believed": """
# An attacker with a server's key announces a much later epoch. The node checks with the witness (R15).
> run 1000
> forge Outdated b -> a 1000000
> run 20
> credit x 5 at a
> await a 0
> run 100
> crash a
> await b 1000
""",
    "unconfirmed beacon believed": """
# An attacker with a server's key claims to lead a much later epoch. The node checks with the witness (R15).
> run 1000
> forge Beacon b -> a 1000000
> run 20
> credit x 5 at a
> await a 0
> run 100
> crash b
> run 1000
> await a 0
""",
    "swap that waited": """
# A primary's swap is queued at a paused witness while the primary's disk is rebuilt. When the witness resumes, the
# destroyed disk must not become the only in-sync member (R16).
> run 1000
> crash b
> run 350
> pause w 2000
> run 400
> damage a
> crash a
> restart b
> restart a
> rebuild a
> await b 3000
""",
    "speaks while stalled": """
# A primary whose disk hangs stops sending beacons, so its backup takes over. This protects availability (R9).
> run 1000
> stall a 2500
> credit x 1 at a
> await b 1000
> run 2000
""",
    "stall never noticed": """
# The same schedule, for the mutant that never detects a hanging disk (R9).
> run 1000
> stall a 2500
> credit x 1 at a
> await b 1000
> run 2000
""",
    "time of a deposed primary": """
# A backup restarts and takes over while the wall clock is wrong, so its log time lags behind the isolated primary's.
# When the old primary leads again, it measures the outage from its successor's time (R13).
> run 1000
> jump -3600000
> cut a b
> cut a w
> crash b
> run 5000
> restart b
> run 1500
> credit x 1 at a
> run 20
> mend
> run 1000
> jump 3600000
> crash b
> await a 3000
""",
    "takeover by wall clock": """
# A backup whose wall clock is nine days ahead takes over, and continues the primary's log time (R13).
> run 1000
> jump 777600000 b
> crash a
> await b 1000
""",
    "leaving of an older epoch": """
# A primary hands over, its successor never takes over, and it leads again. Its old `Leaving` message is void (R11).
> run 1000
> hold Leaving a -> w
> leave a
> run 10
> pass Leaving
> hold Leaving a -> b
> leave a
> run 50
> crash b
> run 700
> restart b
> run 500
> release Leaving
> run 3
> cut a w
> cut a b
> run 30
> mend
> run 300
> await a 0
""",
    "heir not asked again": """
# A backup's disk lost acknowledged writes, and the primary starts a handover before it finds out (R2, R11).
> run 1020
> lie b 300
> credit x 5 at a
> run 50
> hold Fetch b -> a
> crash b
> restart b
> run 10
> leave a
> run 600
> release Fetch
> run 20
> rebuild b
> run 500
""",
    "bootstrap without every server": """
# A server and the witness are joined again while the server with the log is down. They must wait for it (R18).
> run 1000
> credit x 5 at a
> run 50
> crash a
> crash b
> crash w
> wipe b
> wipe w
> restart b
> restart w
> run 1500
""",
    "answer to an earlier challenge": """
# A server's answer to the first witness arrives at a later, empty one, long after the server adopted a register (R18).
> crash w
> wipe w
> restart w
> hold Unregistered a -> w
> run 50
> pass Unregistered
> await a 1000
> credit x 5 at a
> run 500
> crash a
> crash b
> crash w
> wipe b
> wipe w
> restart b
> restart w
> release Unregistered
> run 1500
""",
    "empty server in sync after a restore": """
# After a restore, the server with the log is slow to claim its role. The empty server must not take over (R18).
> run 1000
> credit x 5 at a
> run 500
> crash a
> crash b
> crash w
> run 50
> restore a
> wipe b
> wipe w
> hold Registered w -> a
> restart a
> restart b
> restart w
> run 300
> cut a w
> run 1500
""",
    "register not stored": """
# A batch reaches the disk just after the backup was removed. It commits only once the register is stored too (R10).
> run 1000
> cut b w
> cut a b
> run 300
> hold Registered w -> a
> run 250
> stall a 50
> credit x 5 at a
> run 10
> release Registered
> run 100
""",
    "stopping backup not required": """
# A stopping backup remains required until the witness has removed it, because it could restart and take over (R12).
> run 1000
> cut a w
> end b
> run 600
> credit x 5 at a
> run 20
> crash a
> restart b
> run 1000
""",
    "witness ignores its rollback": """
# A witness is restored from a copy in which an outdated server is still in sync. It must stop (R17).
> run 1000
> crash b
> run 1000
> credit x 5 at a
> crash w
> restore w 3
> restart w
> run 200
> crash a
> restart b
> run 1000
""",
    "shrink below min_copies": """
> min_copies 2
> run 1000
> crash b
> credit x 5 at a
> run 1000
""",
    **TAKEOVER_SCHEDULES,
    **REPLACEMENT_SCHEDULES,
    **RESERVE_SCHEDULES,
}
"""Scripts, keyed by the name of the mutant that each one detects."""
