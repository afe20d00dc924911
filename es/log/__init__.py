"""Durable storage of commit batches: the interface (`base`) and two implementations (`memory`, `lmdb_log`)."""
