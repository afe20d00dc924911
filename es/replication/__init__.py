"""Replication and failover: the replica and the witness as pure state machines, and the messages between them.

A `Replica` reads its log, but never writes to it, uses a socket or reads a clock. It returns effects for its caller,
the shell, to carry out: write to disk, send a message, answer a client. The shell drives it from a single thread:

    replica = Replica(log, machines, timing, shell.now())
    # 1. Wait for input, but not beyond the replica's deadline.
    while shell.wait_until(replica.deadline(shell.now())):
        # 2. Pass on the messages from other servers and the witness.
        for message, sender in shell.take_messages():
            shell.execute(replica.step(message, sender, shell.now()))
        # 3. Report writes only once they are durable, because the replica then counts them toward a commit.
        for serial in shell.take_durable_serials():
            shell.execute(replica.on_persisted(serial, shell.now()))
        # 4. Submit requests. Send a refusal at once; other answers follow in a `SendAnswers` effect.
        for waiter, application, command in shell.take_requests():
            if (refusal := replica.submit(waiter, application, command, shell.now())) is not None:
                shell.answer(waiter, refusal)
        # 5. Flush once, so that the requests share a batch and a write.
        shell.execute(replica.flush(shell.now()))
        # 6. Run the timers: heartbeats, elections and the applications' deadlines.
        now = shell.now()
        if now.boot_us >= replica.deadline(now):
            shell.execute(replica.tick(now))
    # 7. Store the commit point. Finish this write before exiting.
    shell.execute(replica.stop(shell.now()))

Steps 2 and 3 may come in either order. `execute` must carry out effects in order, as `es.replication.effects`
specifies. The real shell, `nodes.replication.server`, also calls `on_peer_gone` and `leave` to shorten failovers.

Start with `es.replication.replica`. The rules (R1-R21) and invariants (I1-I10) cited here are in
docs/internals/replication.md. tests/model/protocol.py is a short executable model of R1 to R8 and R20.
"""
