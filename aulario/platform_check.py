"""Exit with advice on any system other than Linux. The Makefile runs this module before it installs anything."""

import sys


def require_linux() -> None:
    if sys.platform != "linux":
        sys.exit("Aulario needs Linux: run it in WSL 2 on Windows, or in a container on macOS or Windows.")


if __name__ == "__main__":
    require_linux()
