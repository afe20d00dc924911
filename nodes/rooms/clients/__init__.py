"""Clients of a room allocation cluster. Commands, pages, the API, imports and mail all send through `sender.Sender`."""
