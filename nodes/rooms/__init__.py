"""The servers, faculties and clients of the room allocation application."""
