"""Hand-written schedules of a cluster with a reserve (R22), by the mutant detected."""

_CLUSTER = """
> servers a b c
> min_copies 2
> reserve c
"""

# The first commit of a restarted primary needs every required member, and the witness can no longer remove one.
_THIRD_MACHINE_IS_LOST = """
> crash a
> hold Ack b -> a
> hold BeaconAck b -> a
> restart a
> run 100
> crash c
> crash w
> release Ack
> release BeaconAck
> await a 100
"""

RESERVE_SCHEDULES: dict[str, str] = {
    "reserve always admitted": _CLUSTER + "> run 1000" + _THIRD_MACHINE_IS_LOST,
    "reserve never removed": _CLUSTER + "> run 1000" + _THIRD_MACHINE_IS_LOST,
    # All three start in sync. The loss of a's disk is then survivable only if the reserve has stayed in sync.
    "reserve removed for a dead member": _CLUSTER
    + """
> crash b
> wipe b
> run 300
> crash a
> wipe a
> restart b
> await c 2000
""",
    "reserve stays primary": _CLUSTER
    + """
> run 1000
> crash b
> run 1000
> crash a
> run 1000
> restart b
> await c 1000
> restart a
> run 1000
""",
    # A restored server starts alone in the in-sync set.
    "lone primary waits for the reserve": _CLUSTER
    + """
> run 1000
> credit x 5 at a
> run 200
> crash a
> crash b
> crash c
> crash w
> restore a
> wipe b
> wipe c
> wipe w
> run 10
> cut a b
> cut a c
> restart w
> restart a
> restart b
> restart c
> run 400
> credit y 5 at a
> run 100
""",
}
