"""`python -m tests.prove.laws`: the application's laws, on histories with new seeds."""

from __future__ import annotations

from tests.prove.command import start
from tests.prove.new_seeds import seeds_command

if __name__ == "__main__":
    start(seeds_command("prove.laws", "tests/laws", count=100, what="Mix every use case at random, with new seeds."))
