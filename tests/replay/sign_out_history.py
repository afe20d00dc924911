"""The part of the stored sample log that has sign-outs, which need format level 7."""

from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import SessionsEnded

SIGNED_OUT = "nora@example.edu"


def add_sign_out_history(driver):
    for name in ("sign out", "sign out again"):
        assert driver.do(ChangeDirectory(name, SessionsEnded(SIGNED_OUT), "web:a")).status == "ACCEPTED"
