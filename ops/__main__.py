"""Entry point of `aulario`. Ctrl-C exits without a traceback, even during imports."""

import gc
import sys

lazy from ops import cli


def main() -> None:
    """Import and run the command-line interface (`ops.cli`), then exit."""
    gc.disable()  # re-enabled by ops.commands.terminal.lazy_group once the subcommand is imported
    try:
        cli.main()
    except KeyboardInterrupt:
        sys.exit(130)  # ops.commands.terminal.exit_codes.INTERRUPTED, which may not be imported yet


if __name__ == "__main__":
    main()
