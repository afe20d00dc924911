"""The commands of `aulario`, by group. A command parses its arguments, calls the layers below and prints."""
