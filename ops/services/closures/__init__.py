"""Close and reopen rooms across terms. A correction changes one term, so this takes several steps."""
