"""Replication and failover: the replica and the witness as pure state machines, and the messages between them.

Start with `es.replication.replica`. The rules (R1-R20) and invariants (I1-I10) cited here are in
docs/internals/replication.md. tests/model/protocol.py is a short executable model of R1 to R8 and R20.
"""
