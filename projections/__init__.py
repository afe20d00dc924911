"""The applications: state derived from the event log, and the decisions that produce new events."""
