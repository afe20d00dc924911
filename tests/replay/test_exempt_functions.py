"""An exemption from the source rules or from branch coverage lapses when its function changes."""

import ast

import pytest

from tests.replay.exempt_functions import COMMAND, EXEMPTIONS, FINGERPRINTS, UNREACHED, ExemptFunctions
from tests.replay.fingerprints import fingerprint

PATH = "projections/rooms/sample.py"
SOURCE = '''
class Term:
    def names(self, width=8):
        """Return the names."""
        names = list(self.rooms)
        return [f"{name!r:>{width}} é" for name in sorted(names)]

    def count(self):
        return len(self.rooms)

    def clear(self):
        self.rooms = set()
'''


def test_no_exempt_function_has_changed_since_its_review():
    if problems := list(ExemptFunctions().find_problems()):
        pytest.fail("\n".join(problems))


@pytest.fixture
def checkout(tmp_path):
    """A checkout in which `names` and `count` have reviewed exemptions."""
    files = {
        PATH: SOURCE,
        EXEMPTIONS: f'[[exemption]]\npath = "{PATH}"\nlines = ["names = list(self.rooms)"]\nreason = "It sorts."',
        UNREACHED: '"sample.py Term.count" = "It only reads."',
        FINGERPRINTS: "",
    }
    for path, text in files.items():
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text(text, encoding="utf-8")
    ExemptFunctions(tmp_path).renew([f"{PATH}:Term.names", f"{PATH}:Term.count"])
    return tmp_path


def problems_after_edit(checkout, old, new):
    source = (checkout / PATH).read_text(encoding="utf-8")
    assert old in source
    (checkout / PATH).write_text(source.replace(old, new), encoding="utf-8")
    return list(ExemptFunctions(checkout).find_problems())


@pytest.mark.parametrize(
    ("old", "new", "function", "reason"),
    [
        ("sorted(names)", "names", "names", "It sorts."),
        ("width=8", "width=0", "names", "It sorts."),
        ("    def names", "    @cache\n    def names", "names", "It sorts."),
        ("len(self.rooms)", "self.rooms.pop()", "count", "It only reads."),
    ],
)
def test_change_of_an_exempt_function_is_reported_with_the_reason_and_the_command(checkout, old, new, function, reason):
    [problem] = problems_after_edit(checkout, old, new)
    assert problem.startswith(f"{PATH}:Term.{function} has changed")
    assert reason in problem
    assert problem.endswith(f"{COMMAND} '{PATH}:Term.{function}'")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ('"""Return the names."""', "# no docstring"),
        ("Return the names.", "List them."),
        ("sorted(names)]", "sorted(\n(names),\n)]  # in order\n"),
        ("self.rooms = set()", "self.rooms.clear()"),
    ],
)
def test_comments_formatting_and_other_functions_do_not_end_an_exemption(checkout, old, new):
    assert problems_after_edit(checkout, old, new) == []


def test_exemption_does_not_follow_its_line_to_another_function(checkout):
    new, old = problems_after_edit(checkout, "def names", "def labels")
    assert new.startswith(f"{PATH}:Term.labels is newly exempt")
    assert old.startswith(f"{PATH}:Term.names is no longer exempt")
    ExemptFunctions(checkout).renew([f"{PATH}:Term.labels"])
    assert list(ExemptFunctions(checkout).find_problems()) == []


def test_renewal_applies_only_to_the_named_function(checkout):
    problems_after_edit(checkout, "sorted(names)", "names")
    _, count_problem = problems_after_edit(checkout, "len(self.rooms)", "0")
    ExemptFunctions(checkout).renew([f"{PATH}:Term.names"])
    assert list(ExemptFunctions(checkout).find_problems()) == [count_problem]


def test_function_without_an_exemption_cannot_be_renewed(checkout):
    with pytest.raises(LookupError, match="is not an exempt function"):
        ExemptFunctions(checkout).renew([f"{PATH}:Term.clear"])


def test_removed_function_is_reported(checkout):
    [problem] = problems_after_edit(checkout, "def count", "def size")
    assert problem.startswith(f"{PATH}:Term.count does not exist")


def test_fingerprint_is_the_same_in_every_version_of_python():
    assert fingerprint(ast.parse(SOURCE), "Term.names") == "956f4d61a489"
