"""The `aulario` command-line tool and web interface."""
