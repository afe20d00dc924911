"""The `aulario` command-line tool and web interface."""

import es  # noqa: F401 - it finds modules by their old paths (es.old_paths)
