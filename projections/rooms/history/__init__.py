"""Read models built from the committed log."""
