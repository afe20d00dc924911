"""Find the causes of a cluster's faults, for `aulario status` and the system page.

`observations` collects the facts. Everything else is pure: `verdict.diagnose` applies its table of causes, which are
defined in `process_causes`, `mismatch_causes` and `replication_causes`. Their texts are in
`ops/data/diagnosis.LANGUAGE.toml`.
"""
