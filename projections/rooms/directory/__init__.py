"""The directory: the people, grants, added faculties and shared settings that every machine reads from the log."""
