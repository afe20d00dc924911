"""Renew the exemptions of functions that have changed, after checking that their reasons still apply.

A reason such as "the function sorts its result" depends on more than the exempt line, so the fingerprint of the whole
function is recorded.
"""

import argparse
import ast
import tomllib
from collections import defaultdict
from pathlib import Path

from tests.replay.fingerprints import fingerprint, function_at

REPOSITORY = Path(__file__).parents[2]
EXEMPTIONS = "tests/replay/source_rules/exemptions.toml"
UNREACHED = "tests/replay/unreached.toml"
UNREACHED_PACKAGE = "projections/rooms/"
FINGERPRINTS = "tests/replay/exempt_functions.toml"
COMMAND = "python -m tests.replay.exempt_functions"
HEADER = f"# The functions of exemptions.toml and unreached.toml, as last reviewed. Written by `{COMMAND}`.\n"


class ExemptFunctions:
    """The functions that a checkout exempts from the source rules or from branch coverage, as `PATH:NAME`."""

    def __init__(self, root=REPOSITORY):
        self._root = root
        self._reasons = defaultdict(list)
        for exemption in self._read_toml(EXEMPTIONS)["exemption"]:
            for function, line in self._find_lines(exemption["path"], exemption["lines"]):
                self._reasons[function].append(f"{EXEMPTIONS} exempts `{line}`: {exemption['reason']}")
        for place, reason in self._read_toml(UNREACHED).items():
            path, name = place.partition(":")[0].split()
            self._reasons[f"{UNREACHED_PACKAGE}{path}:{name}"].append(f"{UNREACHED} exempts `{place}`: {reason}")

    def find_problems(self):
        """Yield a message for each function that differs from its recorded fingerprint."""
        recorded = self._read_toml(FINGERPRINTS)
        for function, reasons in self._reasons.items():
            current = self._fingerprint(function)
            if current is None:
                yield f"{function} does not exist; remove it from {UNREACHED}"
            elif current != recorded.get(function):
                failure = "has changed since its exemption was reviewed" if function in recorded else "is newly exempt"
                remedy = f"Check that each reason is true of the whole function, then run: {COMMAND} '{function}'"
                yield "\n  ".join([f"{function} {failure}", *reasons, remedy])
        for function in sorted(recorded.keys() - self._reasons.keys()):
            yield f"{function} is no longer exempt; remove its fingerprint by running: {COMMAND}"

    def renew(self, functions):
        """Record the fingerprints of these functions, and remove those of functions that are no longer exempt."""
        recorded = self._read_toml(FINGERPRINTS)
        for function in functions:
            if function not in self._reasons or (current := self._fingerprint(function)) is None:
                raise LookupError(f"{function} is not an exempt function; run {COMMAND} to list those to review")
            recorded[function] = current
        lines = [f'"{function}" = "{recorded[function]}"\n' for function in sorted(recorded.keys() & self._reasons)]
        (self._root / FINGERPRINTS).write_text("".join([HEADER, *lines]), encoding="utf-8")

    def _find_lines(self, path, lines):
        source = self._read(path)
        tree = ast.parse(source)
        for number, line in enumerate(source.split("\n"), 1):
            if line.strip() in lines:
                yield f"{path}:{function_at(tree, number)}", line.strip()

    def _fingerprint(self, function):
        path, name = function.split(":")
        return fingerprint(ast.parse(self._read(path)), name)

    def _read_toml(self, path):
        return tomllib.loads(self._read(path))

    def _read(self, path):
        return (self._root / path).read_text(encoding="utf-8")


def main():
    parser = argparse.ArgumentParser(prog=COMMAND, description=__doc__, epilog="It lists what remains to be reviewed.")
    parser.add_argument("functions", nargs="*", metavar="PATH:NAME", help="a function that you have reviewed")
    exempt_functions = ExemptFunctions()
    try:
        exempt_functions.renew(parser.parse_args().functions)
    except LookupError as error:
        parser.error(str(error))
    if problems := list(exempt_functions.find_problems()):
        parser.exit(1, "\n".join(problems) + "\n")


if __name__ == "__main__":
    main()
