"""Tests which backup targets are accepted, and that no message reveals a credential."""

import pytest
from warren.model import backup_targets, declarations
from warren.model.errors import InvalidInput

PASSWORD = "hunter2-hunter2"
SSH = {"ssh_key": "key", "known_hosts": "host"}


def declared(repository="s3:https://s3.example/bucket", **values):
    manifest = {"name": "offsite", "repository": repository, "password": PASSWORD, **values}
    return declarations.backup_target(manifest)


@pytest.mark.parametrize(
    "repository",
    [
        *("s3:s3.amazonaws.com/bucket", "s3:http://[2001:db8::1]:9000/bucket/a b/", "b2:bucket:a"),
        *("rest:https://backup.example", "azure:container:/", "sftp:u1@box.example:backups"),
        "sftp://u1@box.example:23//srv/backups",
    ],
)
def test_the_forms_of_restic_are_accepted(repository):
    secret = declared(repository, **(SSH if repository.startswith("sftp") else {}))

    target = backup_targets.decode(secret.value, "offsite")

    assert target.location("data") == f"{repository.rstrip('/')}/data"


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"repository": "/srv/backups"}, "repository: '/srv/backups' must have the form s3:"),
        ({"repository": "rclone:remote:path"}, "repository: 'rclone:remote:path' must have"),
        ({"repository": "s3://bucket/path"}, "must have the form s3:https://HOST/BUCKET"),
        ({"repository": "sftp:-oProxyCommand=x:/", **SSH}, "must have the form sftp:USER@HOST"),
        ({"repository": f"rest:https://u:{PASSWORD}@host/"}, "must not contain a password"),
        ({"repository": "sftp:u@host:/"}, "ssh_key: is required by an sftp repository"),
        ({"password": f"{PASSWORD}\n"}, "password: must be one line of at least 8 characters"),
        ({"env": {"RESTIC_PASSWORD_COMMAND": PASSWORD}}, "env.RESTIC_PASSWORD_COMMAND: is not"),
        ({"ca_certificate": "/etc/ssl/ca.pem"}, "must be the text of a PEM certificate"),
    ],
)
def test_a_target_can_name_no_program_or_file(values, message):
    with pytest.raises(InvalidInput) as raised:
        declared(**values)

    assert message in str(raised.value)
    assert PASSWORD not in str(raised.value)
