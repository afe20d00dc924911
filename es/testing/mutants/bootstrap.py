"""Deliberate bugs (mutants) in the creation of the first register.

See `es.testing.mutants` for how mutants are applied.
"""

from es.replication.bootstrap import Bootstrap
from es.replication.messages import Register, sorted_members
from es.testing.mutants import Mutant

_first_register = Bootstrap.first_register


def _first_register_with_all_in_sync(self: Bootstrap) -> Register | None:
    register = _first_register(self)
    if register is None:
        return None
    return register._replace(in_sync=sorted_members(*(answer.member for answer in self.answers.values())))


BOOTSTRAP_MUTANTS: dict[str, Mutant] = {
    "bootstrap without every server": Mutant(
        "R18", "an empty witness creates a register after the first answer", ((Bootstrap, "missing_servers", []),)
    ),
    "answer to an earlier challenge": Mutant(
        "R18",
        "an empty witness accepts an answer that was sent to its predecessor",
        ((Bootstrap, "matches_challenge", lambda _bootstrap, _answer: True),),
    ),
    "empty server in sync after a restore": Mutant(
        "R18",
        "servers without the restored log start in sync",
        ((Bootstrap, "first_register", _first_register_with_all_in_sync),),
    ),
}
"""The bootstrap mutants, by name."""
