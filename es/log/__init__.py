"""Durable storage of commit batches: the interface (`base`) and two implementations (`memory`, `lmdb_log`).

The formats of snapshots and signed checkpoints, and the verification of a stored log, are here too.
"""
