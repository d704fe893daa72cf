"""Tests the conversion of mounts: volumes, tmpfs, local files and node paths."""

import posixpath
from typing import Any

import pytest
from warren.compose.converting.files import PathContents

from tests.unit.compose.converting.shop import (
    DIRECTORY,
    a_directory,
    a_file,
    convert_services,
    convert_web,
)

AT = "compose.yaml:4: services.web.volumes[0]"


def bind(source: str, target: str, **more: Any) -> dict[str, Any]:
    """Returns a bind mount with an absolute source path, as Compose prints it."""
    whole = source if source.startswith("/") else f"{DIRECTORY}/{source}"
    return {"type": "bind", "source": whole, "target": target, "bind": {}, **more}


def volume(source: str, target: str, **more: Any) -> dict[str, Any]:
    """Returns a mount of a named volume."""
    return {"type": "volume", "source": source, "target": target, "volume": {}, **more}


def test_a_local_file_becomes_a_config() -> None:
    files = {"conf/nginx.conf": a_file("server {}\n"), "start.sh": a_file("#!", mode=0o755)}
    mounts = [
        bind("conf/nginx.conf", "/etc/nginx/nginx.conf", read_only=True),
        bind("start.sh", "/start.sh"),
    ]

    converted = convert_services({"web": {"image": "web:1", "volumes": mounts}}, files)

    service = converted.sections["services"][0]
    assert service["configs"] == [
        {"name": "shop-conf-nginx-conf", "target": "/etc/nginx/nginx.conf"},
        {"name": "shop-start-sh", "target": "/start.sh", "mode": "0555"},
    ]
    assert "mounts" not in service
    assert converted.sections["configs"] == [
        {"name": "shop-conf-nginx-conf", "content": "server {}\n"},
        {"name": "shop-start-sh", "content": "#!"},
    ]
    assert [str(each) for each in converted.notes] == [
        f"{AT}: ./conf/nginx.conf becomes the config shop-conf-nginx-conf, which is read-only",
        "compose.yaml:4: services.web.volumes[1]: ./start.sh becomes the config shop-start-sh, "
        "which is read-only: if tasks write to it, mount its folder instead",
    ]


def test_one_file_of_a_directory_becomes_one_config() -> None:
    _, notes = convert_web(
        {"conf.d": a_directory(a_conf="a")}, volumes=[bind("conf.d", "/conf", read_only=True)]
    )

    assert notes == [
        f"{AT}: the file in ./conf.d becomes 1 config, which is read-only; anything that a task "
        "writes next to it is lost when the task stops"
    ]


def test_the_files_of_a_directory_cover_what_the_image_has_there() -> None:
    manifest, notes = convert_web(
        {"conf.d": a_directory(a_conf="a", b_conf="b")},
        volumes=[bind("conf.d", "/etc/conf.d/", read_only=True)],
    )

    assert manifest == {
        "mounts": [{"type": "tmpfs", "target": "/etc/conf.d"}],
        "configs": [
            {"name": "shop-conf-d-a-conf", "target": "/etc/conf.d/a.conf"},
            {"name": "shop-conf-d-b-conf", "target": "/etc/conf.d/b.conf"},
        ],
    }
    assert notes == [
        f"{AT}: the files in ./conf.d become 2 configs, which are read-only; anything that a task "
        "writes next to them is lost when the task stops"
    ]


def test_files_in_a_sibling_directory_belong_to_the_project() -> None:
    files = {"../conf/a.ini": a_file(), "../../other/a.ini": a_file()}
    mounts = [
        bind("/work/me/conf/a.ini", "/a.ini", read_only=True),
        bind("/work/other/a.ini", "/b.ini"),
    ]

    manifest, notes = convert_web(files, volumes=mounts)

    assert manifest == {
        "configs": [{"name": "shop-conf-a-ini", "target": "/a.ini"}],
        "mounts": [{"type": "bind", "source": "/work/other/a.ini", "target": "/b.ini"}],
    }
    assert notes == [
        f"{AT}: ../conf/a.ini becomes the config shop-conf-a-ini, which is read-only",
        "compose.yaml:4: services.web.volumes[1]: tasks run only on nodes whose inventory has "
        "warren_bind_paths: [/work/other/a.ini]",
    ]


def test_a_private_file_becomes_a_secret_with_the_owner_and_mode_that_it_has() -> None:
    key = "-----BEGIN PRIVATE KEY-----"
    files = {"tls.key": a_file(key, uid=1000), "password": a_file("x", mode=0o600, gid=7)}
    mounts = [
        bind("tls.key", "/etc/tls.key", read_only=True),
        bind("password", "/password", read_only=True),
    ]

    converted = convert_services({"web": {"image": "web:1", "volumes": mounts}}, files)

    assert converted.sections["services"][0]["secrets"] == [
        {"name": "shop-tls-key", "uid": 1000, "mode": "0644", "target": "/etc/tls.key"},
        {"name": "shop-password", "gid": 7, "mode": "0600", "target": "/password"},
    ]
    assert converted.sections["secrets"] == [
        {"name": "shop-tls-key", "src": f"{DIRECTORY}/tls.key"},
        {"name": "shop-password", "src": f"{DIRECTORY}/password"},
    ]
    assert converted.sections["configs"] == []
    assert [str(each) for each in converted.notes] == [
        f"{AT}: ./tls.key becomes the secret shop-tls-key, which is read-only",
        "compose.yaml:4: services.web.volumes[1]: ./password becomes the secret shop-password, "
        "which is read-only",
    ]


def test_files_for_the_directory_of_secrets_are_secrets() -> None:
    mounts = [bind("keys", "/run/secrets"), bind("none", "/run/secrets/none")]

    manifest, notes = convert_web({"keys": a_directory(a_key="x")}, volumes=mounts)

    assert manifest == {
        "secrets": [{"name": "shop-keys-a-key", "mode": "0644", "target": "/run/secrets/a.key"}]
    }
    assert (
        notes[1] == "compose.yaml:4: services.web.volumes[1]: is ignored: ./none contains no files"
    )


def test_files_with_similar_names_stay_separate() -> None:
    files = {"a-b/c": a_file("1"), "a/b-c": a_file("2"), "a.b.c": a_file("1")}
    mounts = [bind(path, f"/{location}") for location, path in enumerate(files)]

    converted = convert_services({"web": {"image": "web:1", "volumes": mounts}}, files)

    names = [each["name"] for each in converted.sections["services"][0]["configs"]]
    contents = {each["name"]: each["content"] for each in converted.sections["configs"]}
    assert [contents[name] for name in names] == ["1", "2", "1"]
    assert names[0] == names[2] == "shop-a-b-c"


def test_a_missing_directory_in_a_home_becomes_a_volume() -> None:
    manifest, notes = convert_web(volumes=[bind("/home/me/media", "/media")])

    assert manifest == {"mounts": [{"source": "shop-home-me-media", "target": "/media"}]}
    assert notes == [
        f"{AT}: /home/me/media contains no files and becomes the empty volume shop-home-me-media"
    ]


@pytest.mark.parametrize("found", [None, PathContents(is_directory=True)])
def test_a_directory_that_is_created_at_run_time_becomes_a_volume(
    found: PathContents | None,
) -> None:
    files = {"data/db": found} if found else {}
    service = {"image": "web:1", "volumes": [bind("data/db", "/db")]}

    converted = convert_services({"web": service}, files)

    assert converted.sections["services"][0]["mounts"] == [
        {"source": "shop-data-db", "target": "/db"}
    ]
    assert converted.sections["volumes"] == [{"name": "shop-data-db", "mode": "0777"}]
    assert [str(each) for each in converted.notes] == [
        f"{AT}: ./data/db contains no files and becomes the empty volume shop-data-db"
    ]


@pytest.mark.parametrize(
    ("mount", "found", "refusal"),
    [
        (bind("a.conf", "/a"), None, "file ./a.conf does not exist"),
        (bind("caddy", "/etc/Caddyfile", read_only=True), None, "file ./caddy does not exist"),
        (
            bind("site", "/a", read_only=True),
            PathContents(is_directory=True, error="has more than 50 files"),
            "./site has more than 50 files: put it into the image, or use a named volume and copy "
            "the files there with warren cp",
        ),
        (
            bind("/var/run/docker.sock", "/var/run/docker.sock"),
            None,
            "/var/run/docker.sock: the nodes do not run Docker: if web works without it, use "
            "--without-docker-socket (in Ansible, without_docker_socket: true)",
        ),
        (
            bind("/home/me/media", "/media", read_only=True),
            PathContents(is_directory=True, error="has more than 50 files"),
            "/home/me/media: nodes cannot mount paths below /home, /root, /tmp, /run/user: use a "
            "named volume, or a directory such as /srv/NAME",
        ),
        (
            bind("/dev", "/dev"),
            None,
            "/dev is a device: list it under devices",
        ),
        (
            {"type": "volume", "source": "data", "target": "/dev/data"},
            None,
            "cannot mount inside /dev: use a path other than /dev/data",
        ),
        (
            {"type": "volume", "source": "", "target": "d:/data"},
            None,
            "d:/data is not an absolute path: Compose treats a single letter as a Windows drive. "
            "Give the volume a longer name",
        ),
        (
            {"type": "image", "source": "x:1", "target": "/x"},
            None,
            "mounts of type image are not supported: put the content into the image or a volume",
        ),
    ],
)
def test_an_unsupported_mount_is_rejected_with_advice(
    mount: dict[str, Any], found: PathContents | None, refusal: str
) -> None:
    files = {posixpath.relpath(mount["source"], DIRECTORY): found} if found else {}

    assert convert_web(files, volumes=[mount]) == ({}, [f"{AT}: {refusal}"])


def test_a_path_of_the_host_has_to_be_on_the_nodes() -> None:
    assert convert_web(volumes=[bind("/srv/media", "/media", read_only=True)]) == (
        {
            "mounts": [
                {"type": "bind", "source": "/srv/media", "target": "/media", "read_only": True}
            ]
        },
        [f"{AT}: tasks run only on nodes whose inventory has warren_bind_paths: [/srv/media]"],
    )


def test_paths_that_every_task_has_are_not_mounted() -> None:
    manifest, notes = convert_web(
        volumes=[bind("/etc/localtime", "/etc/localtime"), bind("/sys", "/sys")]
    )

    assert manifest == {}
    assert notes == [
        f"{AT}: is ignored: set the time zone in environment instead, as in TZ: Europe/Berlin",
        "compose.yaml:4: services.web.volumes[1]: is ignored: each task has its own /sys",
    ]


def test_a_tmpfs_is_mounted_with_its_size_and_mode() -> None:
    manifest, notes = convert_web(
        tmpfs=["/run", "/tmp:size=64m,mode=755", "/x:uid=1000,mode=700"],
        volumes=[
            {"type": "tmpfs", "target": "/y", "tmpfs": {"size": "1048576", "mode": 0o750}},
            {"type": "tmpfs", "target": "/dev/shm", "tmpfs": {"size": "1048576"}},
        ],
    )

    assert manifest == {
        "mounts": [
            {"type": "tmpfs", "target": "/run"},
            {"type": "tmpfs", "target": "/tmp", "size": "64MiB", "mode": "0755"},
            {"type": "tmpfs", "target": "/x"},
            {"type": "tmpfs", "target": "/y", "size": "1MiB", "mode": "0750"},
        ],
        "shm_size": "1MiB",
    }
    assert notes == [
        "compose.yaml:4: services.web.tmpfs[2]: uid and gid are replaced by mode 1777: the mount "
        "is owned by root and world-writable"
    ]


# ------------------------------------------------------------------ volumes


def test_a_volume_is_shared_if_several_write_to_it() -> None:
    converted = convert_services(
        {
            "web": {"image": "a:1", "volumes": [volume("html", "/html", read_only=True)]},
            "php": {"image": "b:1", "volumes": [volume("html", "/a"), volume("own", "/b")]},
            "cron": {"image": "b:1", "volumes": [volume("html", "/a")]},
            "many": {"image": "b:1", "scale": 2, "volumes": [volume("many", "/a")]},
        },
        volumes={name: {"name": f"shop_{name}"} for name in ("html", "own", "many", "unused")},
    )

    assert converted.sections["volumes"] == [
        {"name": "shop-html", "mode": "0777", "shared": True},
        {"name": "shop-own", "mode": "0777"},
        {"name": "shop-many", "mode": "0777", "shared": True},
        {"name": "shop-unused", "mode": "0777"},
    ]
    # The old task stops first, so that two tasks never use the data at the same time.
    updates = {each["name"]: each.get("update") for each in converted.sections["services"]}
    first = {"order": "stop_first"}
    assert updates == {
        "shop-web": None, "shop-php": first, "shop-cron": first, "shop-many": first
    }  # fmt: skip


def test_a_volume_belongs_to_the_user_who_alone_writes_to_it() -> None:
    service = {"image": "a:1", "user": "472:0", "volumes": [volume("data", "/data")]}

    converted = convert_services({"web": service}, volumes={"data": {"labels": {"a": 1}}})

    assert converted.sections["volumes"] == [
        {"name": "shop-data", "labels": {"a": "1"}, "uid": 472, "gid": 0}
    ]


def test_volumes_keep_explicit_names_and_external_ones_are_not_created() -> None:
    service = {"image": "a:1", "volumes": [volume("a", "/a"), volume("b", "/b"), volume("", "/c")]}

    converted = convert_services(
        {"web": service}, volumes={"a": {"name": "media"}, "b": {"name": "old", "external": True}}
    )

    assert converted.sections["services"][0]["mounts"] == [
        {"source": "media", "target": "/a", "from_image": True},
        {"source": "old", "target": "/b", "from_image": True},
        {"source": "shop-web-c", "target": "/c", "from_image": True},
    ]
    assert [each["name"] for each in converted.sections["volumes"]] == ["shop-web-c", "media"]


def test_a_volume_begins_with_the_files_of_the_image_where_docker_copies_them() -> None:
    without = {**volume("a", "/a"), "volume": {"nocopy": True}}
    service = {"image": "a:1", "volumes": [without, volume("b", "/b"), volume("c", "/c")]}
    export = {"type": "nfs", "o": "addr=192.0.2.7", "device": ":/c"}

    converted = convert_services(
        {"web": service}, volumes={"a": {}, "b": {}, "c": {"driver_opts": export}}
    )

    assert converted.sections["services"][0]["mounts"] == [
        {"source": "shop-a", "target": "/a"},
        {"source": "shop-b", "target": "/b", "from_image": True},
        {"source": "shop-c", "target": "/c"},
    ]


def test_local_driver_options_become_the_equivalent_mount() -> None:
    mounts = [volume("share", "/a"), volume("disk", "/b"), volume("memory", "/c")]
    options = {
        "share": {"type": "nfs", "o": "addr=192.0.2.7,rw,soft", "device": ":/export"},
        "disk": {"type": "none", "o": "bind", "device": "/srv/disk"},
        "memory": {"type": "tmpfs", "device": "tmpfs"},
    }

    converted = convert_services(
        {"web": {"image": "a:1", "volumes": mounts}},
        volumes={name: {"driver_opts": given} for name, given in options.items()},
    )

    assert converted.sections["services"][0]["mounts"] == [
        {"source": "shop-share", "target": "/a"},
        {"type": "bind", "source": "/srv/disk", "target": "/b"},
        {"type": "tmpfs", "target": "/c"},
    ]
    assert converted.sections["volumes"] == [
        {
            "name": "shop-share",
            "driver": "nfs",
            "options": {"server": "192.0.2.7", "path": "/export", "options": "rw,soft"},
        }
    ]


def test_a_volume_of_a_foreign_driver_is_rejected() -> None:
    converted = convert_services({}, volumes={"data": {"driver": "rexray/dobs"}})

    assert [str(each) for each in converted.refusals] == [
        "volumes.data.driver: driver rexray/dobs is not supported: create the volume with warren "
        "volume create, and set external: true"
    ]


def test_a_global_service_cannot_mount_a_local_volume() -> None:
    service = {"image": "a:1", "deploy": {"mode": "global"}, "volumes": [volume("data", "/data")]}

    converted = convert_services({"web": service}, volumes={"data": {}})

    assert [str(each) for each in converted.refusals] == [
        "compose.yaml:5: services.web.volumes[0]: a volume is on one node, but a global service "
        "has a task on every node: use a node path, such as /srv/NAME"
    ]


def test_a_mounted_device_becomes_a_device() -> None:
    manifest, _ = convert_web(volumes=[bind("/dev/dri", "/dev/dri")])

    assert manifest["security"]["devices"] == [{"path": "/dev/dri"}]


@pytest.mark.parametrize("target", ["/docker-entrypoint-initdb.d", "/var/lib/postgresql/9.6"])
def test_a_missing_folder_with_a_dot_in_its_name_is_not_taken_for_a_file(target: str) -> None:
    manifest, _ = convert_web(volumes=[bind(f"{DIRECTORY}/init", target)])

    assert manifest == {"mounts": [{"source": "shop-init", "target": target}]}


def test_the_backup_of_a_volume_names_jobs_and_volumes_by_their_keys() -> None:
    backup = {"before": {"job": "dump"}, "restore_test": {"job": "shared"}, "copy_of": "data"}
    volumes = {"data": {}, "base": {"x-warren": {"backup": {"target": "s3", **backup}}}}

    converted = convert_services({"dump": {"image": "dump:1"}}, volumes=volumes)

    assert [each["backup"] for each in converted.sections["volumes"] if "backup" in each] == [
        {**backup, "target": "s3", "before": {"job": "shop-dump"}, "copy_of": "shop-data"}
    ]


@pytest.mark.parametrize(
    "volume", [{"x-warren": {"backups": {}}}, {"x-warren": {"backup": {}}, "external": True}]
)
def test_a_backup_that_would_not_be_made_is_refused(volume: dict[str, Any]) -> None:
    (refusal,) = convert_services({}, volumes={"data": volume}).refusals

    assert str(refusal).startswith("volumes.data.x-warren: ")
