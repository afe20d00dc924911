"""Disks that can be made to fail: a loop-mounted ext4 that loses power, and a small tmpfs that fills up."""

import fcntl
import os
import shutil
import struct
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from nodes.process.interrupts import ignore_interrupts
from ops.lab.check_results import UnsupportedHost
from tests.links.orphans import is_gone
from tests.waiting import WITHIN_S

PREFIX = "aulario-prove-"
EXT4_IOC_SHUTDOWN = 0x8004587D
EXT4_GOING_FLAGS_NOLOGFLUSH = 2
"""Shut down without flushing cached pages or the journal."""

FSCK_REPAIRED = 1
"""The highest e2fsck exit status that means that the file system is now consistent."""

LOOP_DISK_BYTES = 32 << 20


@contextmanager
def scratch() -> Iterator[Path]:
    """Create a temporary directory, in memory if possible. First removes those that killed processes left behind."""
    root = _scratch_root()
    _remove_orphans(root)
    directory = Path(tempfile.mkdtemp(prefix=f"{PREFIX}{os.getpid()}-", dir=root))
    try:
        yield directory
    finally:
        with ignore_interrupts():
            _remove(directory)


def _scratch_root() -> Path:
    memory = Path("/dev/shm")
    return memory if memory.is_dir() else Path(tempfile.gettempdir())


def _remove_orphans(root: Path) -> None:
    """Remove the directories of processes that no longer run. Each name contains its creator's pid."""
    for path in root.glob(f"{PREFIX}*-*"):
        pid = path.name.removeprefix(PREFIX).split("-")[0]
        if pid.isdigit() and is_gone(pid):
            _remove(path)


def _remove(directory: Path) -> None:
    """Unmount any disks in the directory and remove it. Another user's directory is left alone."""
    mounts = [Path(line.split()[1]) for line in Path("/proc/self/mounts").read_text(encoding="utf-8").splitlines()]
    for mount in mounts:
        if mount.is_relative_to(directory):
            subprocess.run(["umount", mount], check=False, capture_output=True)
    shutil.rmtree(directory, ignore_errors=True)


def unmount(path: Path) -> None:
    """Unmount a disk as soon as no process uses it.

    A server's digest process maps the log and runs at idle priority, so on a busy machine it outlives the server.
    """
    deadline_s = time.monotonic() + WITHIN_S
    while (process := subprocess.run(["umount", path], capture_output=True, text=True, check=False)).returncode != 0:
        assert time.monotonic() < deadline_s, process.stderr
        time.sleep(0.1)


class LoopDisk:
    """An ext4 file system on a loop device.

    Unmounting after `cut_power` discards all data that had not reached the device, and the next mount replays the
    journal, as after a reboot. That mount uses a copy of the image, because a process with its own mount namespace can
    keep the original, shut down, in the kernel.
    """

    def __init__(self, directory: Path) -> None:
        """Create the image in `directory` without mounting it. Raises UnsupportedHost if mkfs.ext4 is missing."""
        self.image = directory / "ext4.image"
        self.path = directory / "disk"
        self.path.mkdir()
        with self.image.open("wb") as image:
            image.truncate(LOOP_DISK_BYTES)
        if shutil.which("mkfs.ext4") is None:
            raise UnsupportedHost("simulating power cuts requires mkfs.ext4: apt-get install e2fsprogs")
        subprocess.run(["mkfs.ext4", "-q", "-F", "-e", "remount-ro", self.image], check=True, capture_output=True)

    def mount(self) -> None:
        """Replay the journal and mount. Raises UnsupportedHost if mounting is not permitted."""
        _mount("-o", "loop", self.image, self.path)

    def unmount(self) -> None:
        """Unmount the disk. All files on it must be closed."""
        subprocess.run(["sync", "-f", self.path], check=False, stderr=subprocess.DEVNULL)  # fails after cut_power
        unmount(self.path)
        old_image = self.image.rename(self.image.with_suffix(".used"))
        shutil.copyfile(old_image, self.image)
        old_image.unlink()

    def cut_power(self) -> None:
        """Shut the file system down, so that every later write fails."""
        fd = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", EXT4_GOING_FLAGS_NOLOGFLUSH))
        finally:
            os.close(fd)

    def repair(self) -> None:
        """Clear the error flag with e2fsck, as an operator would. The disk must be unmounted."""
        process = subprocess.run(["e2fsck", "-fy", self.image], capture_output=True, text=True, check=False)
        assert process.returncode <= FSCK_REPAIRED, process.stdout

    def turn_read_only(self) -> None:
        """Trigger an ext4 error, after which all writes fail, even to open files."""
        device = os.stat(self.path).st_dev
        name = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}").resolve().name
        try:
            Path(f"/sys/fs/ext4/{name}/trigger_fs_error").write_text("proof")
        except OSError as error:
            raise UnsupportedHost(f"a file system cannot be made to fail here: {error}") from None


@contextmanager
def mounted(disk: LoopDisk) -> Iterator[Path]:
    """Mount the disk for the duration of the block, and yield its root."""
    disk.mount()
    try:
        yield disk.path
    finally:
        with ignore_interrupts():
            disk.unmount()


@contextmanager
def small_disk(directory: Path, kilobytes: int) -> Iterator[Path]:
    """Create `directory` and mount a tmpfs of the given size on it."""
    directory.mkdir()
    _mount("-t", "tmpfs", "-o", f"size={kilobytes}k", "tmpfs", directory)
    try:
        yield directory
    finally:
        with ignore_interrupts():
            unmount(directory)
            directory.rmdir()


def grow(mount_point: Path, kilobytes: int) -> None:
    """Resize a disk created by `small_disk`."""
    subprocess.run(["mount", "-o", f"remount,size={kilobytes}k", mount_point], check=True)


def _mount(*arguments: str | Path) -> None:
    process = subprocess.run(["mount", *arguments], capture_output=True, text=True, check=False)
    if process.returncode:
        raise UnsupportedHost(f"mounting is not permitted here: {process.stderr.strip()}")
