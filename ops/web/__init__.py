"""The web interface. Each application (rooms, chat) has a subpackage with its pages."""
