"""The faculty process, a proxy between academic programs and servers: its logic and two ways to reach the servers."""
