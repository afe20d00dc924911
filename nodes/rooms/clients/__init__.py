"""Clients of a room allocation cluster: programs, operators, load generators and an authentication probe."""
