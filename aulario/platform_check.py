"""Exit with advice on an unsupported system or Python. The Makefile runs this module before it installs anything.

Older versions of Python must be able to parse this module and `__init__.py`.
"""

import sys

PYTHON_MIN = (3, 15)


def require_python() -> None:
    if sys.version_info < PYTHON_MIN:
        needed = "{}.{}".format(*PYTHON_MIN)
        found = "{}.{}".format(*sys.version_info)
        remedy = f"install it, and run `make setup PYTHON=/path/to/python{needed}`"
        sys.exit(f"Aulario needs Python {needed} or newer, not {found}: {remedy}.")


def require_linux() -> None:
    if sys.platform != "linux":
        sys.exit("Aulario needs Linux: run it in WSL 2 on Windows, or in a container on macOS or Windows.")


if __name__ == "__main__":
    require_linux()
    require_python()
