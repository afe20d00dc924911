"""The room planner, which the "try" stage of an import uses to choose rooms for all new rows together.

It takes sections and a term's free rooms, and returns a `Plan`. Start reading at `planner`.
"""
