"""`aulario tour`: a throwaway cluster with an invented term, light traffic and regular failovers."""
