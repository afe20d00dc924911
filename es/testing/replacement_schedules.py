"""The directed schedules (`es.testing.directed_schedules`) that replace the witness. This module is internal."""

REPLACEMENT_SCHEDULES: dict[str, str] = {
    "answer to an adopted generation": """
# Both servers joined after the last rebuild, so only their registers show that its bundle is used up (R19).
> run 1000
> replace w
> run 1000
> crash b
> run 600
> wipe b
> restart b
> run 500
> crash a
> await b 1000
> wipe a
> restart a
> run 500
> hold Registered w -> b
> replace w again
> run 300
> route b w2
> drop Registered
> cut a b
> run 1500
""",
    "answer to a second witness": """
# Each server reaches both copies of a bundle in turn. They must not both rebuild a register (R19).
> run 1000
> replace w
> replace w again
> route a w2
> run 300
> route a w
> route b w2
> cut a b
> run 1500
""",
    "answer before the challenge is stored": """
# A server crashes before it has stored a challenge, and then takes over at the old witness (R19).
> run 1000
> replace w
> cut a w
> stall b 280
> run 270
> crash b
> route b w1
> cut a b
> restart b
> await b 1000
> credit x 5 at b
> run 50
> crash b
> mend
> run 1000
""",
    "swap after answering": """
# A primary that has answered must not add a member at the old witness, because its answer does not name it (R19).
> run 1000
> crash b
> run 600
> replace w
> run 200
> route a w1
> route b w1
> restart b
> run 250
> cut a w
> cut a b
> run 1000
> credit x 5 at b
> run 50
> crash b
> wipe b
> route b w
> restart b
> run 300
> route a w
> mend
> run 500
""",
    "swap before the register is stored": """
# A primary restarts twice without completing a write. No rebuilt witness may grant its epochs again (R10).
> run 1000
> cut a b
> cut b w
> crash a
> restart a
> stall a 250
> run 100
> crash a
> restart a
> stall a 250
> run 100
> crash a
> replace w
> restart a
> mend
> run 1000
""",
    "beacon of the old generation adopted": """
# After b has answered, a announces an epoch that it loses in a crash. The rebuilt register has that epoch (R19).
> run 1000
> replace w
> route a w1
> run 800
> cut b w
> crash a
> restart a
> stall a 250
> run 100
> crash a
> route a w
> restart a
> hold Registered w -> a
> run 300
> mend
> run 300
""",
    "rebuild without a lost disk": """
# The only server in sync answers from an empty disk. The other one lacks a commit, and must not lead (R19).
> run 1000
> crash b
> run 600
> credit x 5 at a
> run 50
> crash a
> wipe a
> replace w
> restart a
> restart b
> run 1500
""",
    "rebuild without a proposed member": """
# Only a's proposal shows that b, whose disk is lost, may have been added and taken over (R19).
> run 1000
> crash b
> run 600
> hold Registered w -> a
> restart b
> run 250
> cut a w
> cut a b
> await b 1000
> credit x 5 at b
> run 50
> crash b
> wipe b
> drop Registered
> replace w
> restart b
> mend
> run 1000
""",
    "rebuilt register with an author": """
# The old witness granted the next epoch to b, which never stored it. Nobody may lead the rebuilt epoch (R19).
> run 1000
> cut a b
> cut a w
# While paused, a logs no probe (R21), so both servers would begin the epoch at the same seq.
> pause a 700
> run 400
> hold Registered w -> b
> run 300
> stall b 250
> release Registered
> run 20
> crash b
> replace w
> restart b
> mend
> run 1000
""",
}
