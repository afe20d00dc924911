"""Size and count limits of the kernel. Units are in the names."""

BATCH_ENTRIES_MAX = 4_096
"""Maximum number of events in a commit batch."""

DECISION_EVENTS_MAX = 512
"""Maximum number of events that one request may produce."""

BATCH_BYTES_MAX = (1 << 20) - 1024
"""Maximum encoded size of a commit batch. With headers, it must fit within NATS's default message limit of 1 MiB."""

ENTRY_BYTES_MAX = 64 << 10
"""Maximum encoded size of an entry's body. Applications must stay within it."""

TAIL_BATCHES_MAX = 64
"""Maximum number of batches that a node may hold before they are durable and committed."""

PIPELINED_BATCHES = 2
"""Number of batches in flight at which a partly filled batch waits. A full batch does not wait.

A higher number would produce smaller batches, whose cost is mostly fixed overhead.
"""

WAITERS_MAX = 50_000
"""Maximum number of requests and reads waiting for a commit. Further ones are refused with BUSY."""

STASH_FRAMES_MAX = 64
"""Maximum number of out-of-order frames buffered until the gap before them is filled."""

FETCH_BYTES_MAX = 1 << 20
"""Maximum batch bytes in a reply to a FETCH. At least one batch is always sent, whatever its size."""

FETCH_BATCHES_MAX = 256
"""Maximum number of batches in a reply to a FETCH."""

JOIN_WINDOW_BATCHES = 8
"""A follower may become a pending in-sync member once it is at most this many batches behind (R4)."""

MEMBERS_MAX = 7
"""Maximum number of data nodes in a cluster."""

REPLAY_EVENTS_PER_TURN = 1_000
"""Events applied per loop iteration during replay, so that the node keeps sending acknowledgements and heartbeats."""

FED_EVENTS_PER_TURN = 20_000
"""Maximum number of events passed to read models per loop iteration. Only a restart after a crash reaches it."""

DUE_EVENTS_PER_BATCH = 16
"""Base number of expiry events placed at the start of a batch, where they delay its requests.

A batch takes one more for each request in the previous batch, so that expiries keep pace with new holds.
"""

SEQ_MAX = 1 << 48
"""Highest sequence number allowed in a checkpoint: a million events per second for nine years."""

EPOCH_MAX = 1 << 32
"""Highest epoch allowed in a checkpoint. Each epoch is one role change."""

NAME_CHARS_MAX = 64
"""Maximum length of a node name, an incarnation id or a cluster id."""

CHECKPOINT_BYTES_MAX = 1_024
"""Maximum size of an encoded checkpoint with its signature. Leaves room for three names of maximum length."""
