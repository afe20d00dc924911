"""The one path on which commands, pages, the API, imports and mail send. Start with `sender.Sender`."""
