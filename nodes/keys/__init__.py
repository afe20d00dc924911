"""Key management: identities (principals), key files, the allow-list, and the keys that sign checkpoints."""
