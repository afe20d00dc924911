"""Mail to requesters and faculties: the wording of `messages`, the SMTP `relay`, and the background `sender`."""
