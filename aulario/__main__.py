"""Entry point of the `aulario` command. Prefers the bundled `ops` and `es` over other packages of the same name."""

import os
import sys

from aulario.platform_check import require_linux


def home() -> str:
    """Return the directory that contains `es/`: this package in a wheel, its parent in a checkout."""
    here = os.path.dirname(os.path.abspath(__file__))
    return here if os.path.isdir(os.path.join(here, "es")) else os.path.dirname(here)


def main() -> None:
    """Run the command line, and make Python subprocesses import the same code."""
    require_linux()
    sys.path.insert(0, home())
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [home(), os.environ.get("PYTHONPATH")]))
    os.environ["PYTHONSAFEPATH"] = "1"  # otherwise the current directory would take precedence

    from ops.__main__ import main as run  # only now can it find the right `ops`

    run()


if __name__ == "__main__":
    main()
