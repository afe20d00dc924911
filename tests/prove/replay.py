"""`python -m tests.prove.replay`: the replay-consistency tests, on histories with new seeds."""

from tests.prove.command import start
from tests.prove.new_seeds import seeds_command

if __name__ == "__main__":
    start(seeds_command("prove.replay", "tests/replay", count=5, what="Run the replay tests with new seeds."))
