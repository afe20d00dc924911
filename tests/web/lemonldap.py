"""Debian's LemonLDAP::NG on loopback. Its demonstration accounts have their name as their password."""

import json
import os
import shutil
import subprocess
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from nodes.process.parent_death import die_with_parent
from tests.process.running_cluster import wait_for

PORTAL = Path("/usr/share/lemonldap-ng/portal")
PACKAGES = (
    "liblemonldap-ng-portal-perl libplack-perl libgd-securityimage-perl libimage-magick-perl libio-string-perl "
    "libstring-random-perl"
)
CLIENT_SECRET = "q7Zk+Xw1/Lm9pR3sT5vY8aB2cD4eF6gH0jK1nM3oP5Q="

INI = f"""
[all]
logger = Lemonldap::NG::Common::Logger::Std
logLevel = warn
[configuration]
type = File
dirName = {{directory}}
[portal]
staticPrefix = /static
templateDir = {PORTAL}/templates
languages = en
"""


def skip_unless_installed():
    if not (PORTAL.exists() and shutil.which("plackup")):
        pytest.skip(f"LemonLDAP::NG is not installed: apt-get install --no-install-recommends {PACKAGES}")


@contextmanager
def lemonldap(directory, issuer, site_url, algorithm):
    """Run a portal that knows the client `aulario`, and in which only `dwho` is in the group `lecturers`."""
    (directory / "sessions").mkdir(parents=True)
    (directory / "lmConf-1.json").write_text(json.dumps(_configuration(directory, issuer, site_url, algorithm)))
    (directory / "portal.ini").write_text(INI.format(directory=directory))
    log = directory / "portal.log"
    with log.open("w") as output:
        process = subprocess.Popen(
            ["plackup", "--listen", f"127.0.0.1:{urlsplit(issuer).port}", PORTAL / "htdocs/index.psgi"],
            env=os.environ | {"LLNG_DEFAULTCONFFILE": str(directory / "portal.ini")},
            stdout=output,
            stderr=output,
            preexec_fn=partial(die_with_parent, os.getpid()),
        )
    try:
        wait_for(lambda: "Accepting connections" in log.read_text() or process.poll(), "a portal that listens")
        assert process.poll() is None, log.read_text()
        yield
    finally:
        process.kill()
        process.wait()


def _configuration(directory, issuer, site_url, algorithm):
    key, pem = rsa.generate_private_key(65537, 2048), serialization.Encoding.PEM
    private_key = key.private_bytes(pem, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption())
    public_key = key.public_key().public_bytes(pem, serialization.PublicFormat.SubjectPublicKeyInfo)
    storage = {"Directory": f"{directory}/sessions", "LockDirectory": f"{directory}/sessions"}
    client = {
        "oidcRPMetaDataOptionsClientID": "aulario",
        "oidcRPMetaDataOptionsClientSecret": CLIENT_SECRET,
        "oidcRPMetaDataOptionsRedirectUris": f"{site_url}/entrar/oidc/callback",
        "oidcRPMetaDataOptionsIDTokenSignAlg": algorithm,
        "oidcRPMetaDataOptionsBypassConsent": 1,
        "oidcRPMetaDataOptionsRequirePKCE": 1,
    }
    return {
        "cfgNum": 1,
        "cfgDate": 1,
        "portal": f"{issuer}/",
        "domain": "localhost",
        "locationRules": {"localhost": {"default": "accept"}},
        "key": "key-of-the-tests",
        "authentication": "Demo",
        "userDB": "Same",
        "globalStorage": "Apache::Session::File",
        "globalStorageOptions": storage,
        "persistentStorage": "Apache::Session::File",
        "persistentStorageOptions": storage,
        "localSessionStorage": "",
        "macros": {"address": "$uid . '@example.edu'"},
        "groups": {"lecturers": "$uid eq 'dwho'"},
        "issuerDBOpenIDConnectActivation": 1,
        "oidcServiceMetaDataIssuer": issuer,
        "oidcServicePrivateKeySig": private_key.decode(),
        "oidcServicePublicKeySig": public_key.decode(),
        "oidcRPMetaDataOptions": {"aulario": client},
        "oidcRPMetaDataOptionsExtraClaims": {"aulario": {"groups": "groups"}},
        "oidcRPMetaDataExportedVars": {"aulario": {"email": "address", "groups": "groups"}},
    }
