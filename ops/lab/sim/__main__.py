"""Make `python -m ops.lab.sim` equivalent to `aulario sim`."""

import sys

from ops.cli import main

if __name__ == "__main__":
    main(["sim", *sys.argv[1:]])
