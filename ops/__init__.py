"""The `aulario` command-line tool and web interface."""

from es.compat.import_hooks import serve_old_names

serve_old_names(__name__)
