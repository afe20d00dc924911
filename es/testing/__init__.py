"""Deterministic simulation of a whole cluster in one thread.

The production cores run on a virtual clock, network and disks, and one seed determines every random choice.
`SimulatedCluster` works with any application and any workload.
"""
