"""Run an `aulario` command in the fork server (tests/fork_server.py).

As a program, `python -I -S fork_client.py SOCKET ARGUMENTS` stands in for the command: it passes on its streams,
environment and signals, and exits with the command's status. It imports only built-in modules, to start quickly.
"""

import _signal
import _socket
import marshal
import os
import sys

MESSAGE_BYTES_MAX = 1 << 17


class ForkedCommand:
    """A running command. It is killed when this object is closed, or when this process dies."""

    def __init__(self, address, arguments, environ, cwd, streams):
        """`streams` has the file descriptors of standard input, output and error."""
        self._connection = _socket.socket(_socket.AF_UNIX, _socket.SOCK_SEQPACKET)
        self._connection.connect(address)
        descriptors = b"".join(descriptor.to_bytes(4, sys.byteorder) for descriptor in streams)
        request = marshal.dumps((arguments, environ, cwd))
        self._connection.sendmsg([request], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, descriptors)])

    def send_signal(self, number):
        self._connection.send(b"%d" % number, _socket.MSG_NOSIGNAL)

    def wait(self, timeout_s=None):
        """Return the exit status, which is negative after a signal. Raises TimeoutError."""
        self._connection.settimeout(timeout_s)
        return int(self._connection.recv(16))

    def close(self):
        self._connection.close()


def main():
    forwarded_signals = (_signal.SIGINT, _signal.SIGTERM, _signal.SIGHUP)
    _signal.pthread_sigmask(_signal.SIG_BLOCK, forwarded_signals)
    command = ForkedCommand(sys.argv[1], sys.argv[2:], dict(os.environ), os.getcwd(), (0, 1, 2))

    def forward(number, _frame):
        try:  # noqa: SIM105 - importing contextlib would double the startup time
            command.send_signal(number)
        except OSError:
            pass  # the command has just exited

    for number in forwarded_signals:
        _signal.signal(number, forward)
    _signal.pthread_sigmask(_signal.SIG_UNBLOCK, forwarded_signals)
    status = command.wait()
    if status < 0:
        if -status != _signal.SIGKILL:
            _signal.signal(-status, _signal.SIG_DFL)
        os.kill(os.getpid(), -status)
    os._exit(status)


if __name__ == "__main__":
    main()
