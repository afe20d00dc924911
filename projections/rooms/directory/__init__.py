"""The directory: the grants, added faculties and shared settings that every machine reads from the replicated log."""
