"""Find the causes of a cluster's faults, for `aulario status`, failed commands and the system page.

`live_status` and `observations` collect the facts. Everything else is pure: `verdict.diagnose` applies its table of
causes, which are defined in `process_causes`, `mismatch_causes`, `replication_causes` and `job_causes`. Their texts are
in `ops/data/diagnosis.LANGUAGE.toml`.
"""
