"""Deterministic simulation of the whole system in one thread.

The production cores of the servers and the witness run against simulated clients, network, disks and clocks. See
`aulario sim --help`.
"""
