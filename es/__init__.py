"""The kernel: an event-sourced replicated state machine.

It works with bytes, sequence numbers, epochs and clock readings passed in as arguments, and does not depend on rooms,
ZeroMQ or Prometheus. An application supplies a `Machine` (`es.machine`); the processes in `nodes` supply sockets and
disks.
"""
