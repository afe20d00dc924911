"""The scenario scripts in this folder, and shorter ones that tests write in one line."""

from pathlib import Path

from es.testing.scripted_scenario import LEDGER, play
from tests.scenarios.rooms_vocabulary import RoomsVocabulary

HERE = Path(__file__).parent
SCRIPTS = sorted(HERE.glob("*.txt"))
VOCABULARIES = (LEDGER, RoomsVocabulary())


THREE = "servers a b c; run 1000; credit x 5 at a; run 60"
PAIR_REQUIRING_TWO = "min_copies 2; run 1000; credit x 5 at a; run 60"
THREE_REQUIRING_TWO = f"min_copies 2; {THREE}"
WITH_RESERVE = f"reserve c; {THREE_REQUIRING_TWO}"


def run(setup, commands):
    """Run commands that are separated by semicolons, and return the trace after the setup."""
    scripts = ["".join(f"> {command}\n" for command in part.split("; ")) for part in (setup, commands)]
    return play("# start\n".join(scripts), VOCABULARIES).partition("# start\n")[2]
