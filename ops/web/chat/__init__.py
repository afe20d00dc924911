"""Web pages of the chat. Each person has a page that connects with that person's key."""
