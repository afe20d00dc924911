"""The `aulario` command-line tool and web interface."""

import es  # noqa: F401 - keeps old import paths working (es.old_paths)
