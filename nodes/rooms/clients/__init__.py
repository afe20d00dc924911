"""Clients of a room allocation cluster: academic programs, operators, load generators and an authentication probe."""
