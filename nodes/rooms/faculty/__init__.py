"""The faculty process, a proxy between programs and servers: a pure core and two messaging patterns."""
