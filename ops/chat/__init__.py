"""The group messenger's setup, launch and helpers, which commands and pages share."""
