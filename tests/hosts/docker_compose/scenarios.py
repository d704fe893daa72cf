"""The projects and commands of the comparison. `scenario.py` explains the keys of an observation.

The images are the stages of images/Containerfile. Their program logs each start and stop signal in
/data/log, and /scratch is never a volume.
"""

from tests.hosts.docker_compose.scenario import Differs, Scenario, Step

RESTARTED = Differs(row="Restarts", docker="restarted", warren="recreated")
NOT_DEPLOYED = Differs(row="Nothing is deployed", docker="0", warren="1")
UNSUPPORTED = Differs(row="Commands", docker="0", warren="2")


def fails(docker: int = 1, warren: int = 1) -> Differs | str:
    """Returns the expected exit code of a command that fails on both sides."""
    if docker == warren:
        return str(docker)
    return Differs(row="Exit codes", docker=str(docker), warren=str(warren))


def sql(statement: str) -> str:
    return f'compose exec -T db psql --tuples-only --no-align --quiet --command "{statement}"'


SCENARIOS = (
    Scenario(
        name="variables",
        compose="""
            services:
              web:
                image: $REGISTRY/plain
                env_file: [web.env, {path: absent.env, required: false}]
                environment:
                  COLOR: ${COLOR:-none}
                  OVERRIDDEN: environment
                  FROM_SHELL:
                  EMPTY: ""
                  DOLLARS: $$HOME $$(WARREN_SLOT) $$$$
                  NUMBER: 1.10
                  FROM_IMAGE: file
              other:
                image: $REGISTRY/plain
            """,
        files={
            ".env": "COLOR=red\n",
            "other.env": "COLOR=green\n",
            "web.env": """
                OVERRIDDEN=env_file
                QUOTED="a b\\tc" # comment
                LITERAL='$COLOR'
                export EXPANDED=${COLOR}ish
                """,
        },
        steps=(
            Step("up", {"web $COLOR": "red", "web $OVERRIDDEN": "environment"}),
            Step("up", {"web": "kept", "other": "kept"}),
            Step(
                "echo COLOR=blue > .env; up",
                {"web": "recreated", "web $EXPANDED": "blueish", "other": "kept"},
            ),
            Step("echo ADDED=1 >> web.env; up", {"web $ADDED": "1"}),
            Step("COLOR=pink FROM_SHELL=1 up", {"web $COLOR": "pink"}),
            Step("compose --env-file other.env up -d --wait", {"web $COLOR": "green"}),
            Step("rm web.env; up", {"exit": fails(14), "web": "kept"}),
            Step(
                "touch web.env; sed -i 's/FROM_IMAGE: file/FROM_IMAGE:/' compose.yaml; up",
                {"web $FROM_IMAGE": Differs(row="Unset variables", docker=None, warren="image")},
            ),
        ),
    ),
    Scenario(
        name="named",
        compose="""
            services:
              web:
                image: $REGISTRY/anonymous
                environment: [VERSION]
                volumes: [data:/data]
            volumes: {data: }
            """,
        steps=(
            Step("up", {"web /data/seed": "seed"}),
            Step("VERSION=2 up", {"web /data/log": "start TERM start"}),
            Step("compose down", {"web": None}),
            Step("up", {"web /data/log": "start TERM start TERM start"}),
            Step("compose down -v", {"web": None}),
            Step("compose down -v", {"exit": NOT_DEPLOYED}),
            Step("up", {"web /data/log": "start"}),
        ),
    ),
    Scenario(
        name="anonymous",
        compose="""
            services:
              declared:
                image: $REGISTRY/anonymous
                environment: [VERSION]
              listed:
                image: $REGISTRY/plain
                environment: [VERSION]
                volumes: [/data]
            """,
        steps=(
            Step("up", {"declared /data/seed": "seed"}),
            Step(
                "VERSION=2 up",
                dict.fromkeys(("declared /data/log", "listed /data/log"), "start TERM start"),
            ),
            Step(
                "compose down && up",
                dict.fromkeys(
                    ("declared /data/log", "listed /data/log"),
                    Differs(
                        row="Anonymous volumes",
                        docker="start",
                        warren="start TERM start TERM start",
                    ),
                ),
            ),
            Step("compose down -v && up", {"declared /data/log": "start"}),
        ),
    ),
    Scenario(
        name="mounts",
        compose="""
            services:
              web:
                image: $REGISTRY/plain
                volumes: [./data:/data, ./setting:/scratch/setting:ro]
                secrets: [password]
            secrets:
              password: {file: password}
            """,
        files={"data/old": "old", "setting": "1", "password": "secret"},
        steps=(
            Step("up", {"web /data/old": "old", "web /scratch/setting": "1"}),
            Step("compose exec -T web cat /run/secrets/password", {"output": "secret"}),
            Step(
                "ls data",
                {"output": Differs(row="Local directories", docker="log old", warren="old")},
            ),
            Step(
                "echo 2 > setting; up",
                {
                    "web /scratch/setting": "2",
                    "web": Differs(row="Local files", docker="kept", warren="recreated"),
                    "web /data/log": Differs(
                        row="Local files", docker="start", warren="start TERM start"
                    ),
                },
            ),
            Step("compose down -v"),
        ),
    ),
    Scenario(
        name="exited",
        compose="""
            services:
              web:
                image: $REGISTRY/plain
                volumes: [data:/data]
            volumes: {data: }
            """,
        steps=(
            Step("up"),
            Step(
                "compose exec -T web kill 1; while compose exec -T web true; do :; done",
                {"web": None},
            ),
            Step("up", {"web /data/log": "start TERM start"}),
        ),
    ),
    Scenario(
        name="order",
        compose="""
            services:
              db:
                image: $REGISTRY/plain
                command: sh -c "sleep 3; exec probe"
                healthcheck: {test: test -f /dev/shm/started, interval: 1s, retries: 100}
              migrate:
                image: $REGISTRY/plain
                command: sh -c "wget -O - db:8080/version >> /data/migrations && exit ${CODE:-0}"
                volumes: [data:/data]
                depends_on: {db: {condition: service_healthy}}
              web:
                image: $REGISTRY/plain
                command: sh -c "cp /data/migrations /scratch/; exec probe"
                environment: [CODE]
                volumes: [data:/data]
                depends_on: {migrate: {condition: service_completed_successfully}}
            volumes: {data: }
            """,
        steps=(
            Step("up", {"web /scratch/migrations": "1", "migrate": None}),
            Step(
                "up",
                {
                    "web": "kept",
                    "web /data/migrations": Differs(
                        row="Completed dependencies", docker="1 1", warren="1"
                    ),
                },
            ),
            Step(
                "CODE=3 up",
                {"exit": "1", "web": Differs(row="Failed updates", docker=None, warren="kept")},
            ),
        ),
    ),
    Scenario(
        name="selection",
        compose="""
            services:
              db: {image: $REGISTRY/plain, environment: [VERSION]}
              web: {image: $REGISTRY/plain, environment: [VERSION], depends_on: [db]}
              other: {image: $REGISTRY/plain, environment: [VERSION]}
            """,
        steps=(
            Step("up --no-deps web", {"web": "started", "db": None}),
            Step("compose down && up web", {"db": "started", "other": None}),
            Step("up", {"web": "kept", "other": "started"}),
            Step("VERSION=2 up --no-deps web", {"web": "recreated", "db": "kept"}),
            Step("VERSION=2 up db", {"db": "recreated", "other": "kept"}),
            Step("VERSION=2 up --force-recreate web", {"web": "recreated"}),
            Step("VERSION=2 up --force-recreate", {"db": "recreated"}),
            Step("VERSION=3 up --no-recreate", {"db": "kept"}),
            Step(
                "compose down other",
                {"exit": UNSUPPORTED, "other": Differs(row="Commands", docker=None, warren="kept")},
            ),
        ),
    ),
    Scenario(
        name="profiles",
        compose="""
            services:
              web: {image: $REGISTRY/plain}
              debug: {image: $REGISTRY/plain, profiles: [debug]}
              tool: {image: $REGISTRY/plain, profiles: [tools]}
            """,
        steps=(
            Step("up", {"web": "started", "debug": None}),
            Step("COMPOSE_PROFILES=debug up", {"debug": "started", "tool": None}),
            Step("up", {"debug": "kept"}),
            Step("up tool", {"tool": "started"}),
            Step("up --remove-orphans", {"tool": "kept"}),
            Step(
                "compose down",
                {
                    "web": None,
                    **dict.fromkeys(
                        ("debug", "tool"), Differs(row="Profiles", docker="kept", warren=None)
                    ),
                },
            ),
            Step("compose --profile '*' down >&2; true"),
        ),
    ),
    Scenario(
        name="orphans",
        compose="""
            services:
              web: {image: $REGISTRY/plain}
              first: {image: $REGISTRY/plain}
              second: {image: $REGISTRY/plain}
              third: {image: $REGISTRY/plain}
            """,
        steps=(
            Step("up"),
            Step(
                "sed -i /third/d compose.yaml; up --remove-orphans web",
                {"third": None, "first": "kept"},
            ),
            Step("sed -i /first/d compose.yaml; up --remove-orphans", {"first": None}),
            Step("sed -i /second/d compose.yaml; up web", {"second": "kept"}),
            Step("up", {"second": Differs(row="Orphans", docker="kept", warren=None)}),
        ),
    ),
    Scenario(
        name="tags",
        compose="""
            services:
              web:
                image: $REGISTRY/tags
                environment: [VERSION]
                pull_policy: ${POLICY:-missing}
            """,
        steps=(
            Step("up --pull always", {"web image": "1"}, latest="plain"),
            Step("up", {"web": "kept"}, latest="newer"),
            Step("VERSION=2 up", {"web": "recreated", "web image": "1"}),
            Step("up --force-recreate", {"web": "recreated", "web image": "1"}),
            Step("compose pull", {"web": "kept", "web image": "1"}),
            Step("up", {"web": "recreated", "web image": "2"}),
            Step("up --pull always", {"web image": "1"}, latest="plain"),
            Step("up --pull always", {"web": "kept"}),
            Step("POLICY=always up", {"web image": "2"}, latest="newer"),
            Step("POLICY=always up", {"web": "kept"}),
            Step("compose down && up", {"web image": "2"}, latest="plain"),
        ),
    ),
    Scenario(
        name="checks",
        compose="""
            services:
              image: {image: $REGISTRY/checked}
              partial: {image: $REGISTRY/checked, healthcheck: {interval: 2s}}
              replaced: {image: $REGISTRY/checked, healthcheck: {test: check file}}
              disabled: {image: $REGISTRY/broken, healthcheck: {disable: true}}
              none: {image: $REGISTRY/broken, healthcheck: {test: [NONE]}}
              web: {image: $REGISTRY/plain, depends_on: {image: {condition: service_healthy}}}
            """,
        steps=(
            Step(
                "up && up --wait image partial replaced",
                {
                    "image /scratch/checked-by-image": "",
                    "partial /scratch/checked-by-image": "",
                    "replaced /scratch/checked-by-file": "",
                    "disabled /scratch/checked-by-image": None,
                    "none /scratch/checked-by-image": None,
                },
            ),
        ),
    ),
    Scenario(
        name="broken",
        compose="""
            services:
              web:
                image: $REGISTRY/${IMAGE:-checked}
                x-warren: {update: {progress_deadline: 30s}}
            """,
        steps=(
            Step("up --wait"),
            Step(
                "IMAGE=broken up --wait",
                {
                    "exit": "1",
                    "web": Differs(row="Failed updates", docker="recreated", warren="kept"),
                    "web image": Differs(row="Failed updates", docker="broken", warren="1"),
                },
            ),
            Step("compose down && up --wait"),
            Step("IMAGE=absent up", {"exit": fails(18), "web": "kept"}),
        ),
    ),
    Scenario(
        name="image",
        compose="""
            services:
              image: {image: $REGISTRY/configured, volumes: [image:/data]}
              command: {image: $REGISTRY/configured, command: a "b c"}
              empty: {image: $REGISTRY/configured, command: []}
              entrypoint: {image: $REGISTRY/configured, entrypoint: probe own}
              cleared: {image: $REGISTRY/configured, entrypoint: [], command: probe}
              file:
                image: $REGISTRY/configured
                user: "2000"
                working_dir: /data
                stop_signal: SIGUSR2
                volumes: [file:/data]
            volumes: {image: , file: }
            """,
        steps=(
            Step(
                "up",
                {
                    "image command": "probe entrypoint argument",
                    "image user": "1000:1001",
                    "image directory": "/scratch",
                    "image $FROM_IMAGE": "image",
                    "entrypoint command": "probe own",
                },
            ),
            Step(
                "compose down && up",
                {"image /data/log": "start USR1 start", "file /data/log": "start USR2 start"},
            ),
        ),
    ),
    Scenario(
        name="network",
        compose="""
            services:
              web:
                image: $REGISTRY/configured
                ports: ["18080:8080"]
                networks: {front: {aliases: [www]}, back: }
              db: {image: $REGISTRY/configured, networks: [back], scale: 2}
              client: {image: $REGISTRY/plain, networks: [front]}
            networks: {front: , back: }
            """,
        steps=(
            Step("up", {"db.2": "started"}),
            Step(
                "exec 3<> /dev/tcp/$HOST/18080; printf 'GET /version HTTP/1.0\\r\\n\\r\\n' >&3;"
                " tail -n 1 <&3",
                {"output": "1"},
            ),
            Step(
                "compose exec -T client wget -qO - web:8080/version www:8081/version",
                {"output": "1 1"},
            ),
            Step("compose exec -T web wget -qO - db:8080/version", {"output": "1"}),
            Step("compose exec -T client nc -w 2 db 8080", {"exit": "1"}),
            Step("compose port web 8080", {"exit": UNSUPPORTED}),
            Step("up --scale db=1", {"db": "kept", "db.2": None}),
        ),
    ),
    Scenario(
        name="exec",
        compose="""
            services:
              web: {image: $REGISTRY/configured, environment: {A: file}}
            """,
        steps=(
            Step("compose exec -T web true", {"exit": "1"}),
            Step("up"),
            Step(
                "compose exec -T web sh -c 'echo $A $HOME $(id -u) $PWD; echo no >&2; exit 7'",
                {"exit": "7", "output": "file /scratch 1000 /scratch"},
            ),
            Step(
                "compose exec -T -e A=flag -u 0 -w /data web sh -c 'echo $A $(id -u) $PWD'",
                {"output": "flag 0 /data"},
            ),
            Step("echo input | compose exec -T web tee -a file", {"web /scratch/file": "input"}),
            Step("compose exec -T web absent", {"exit": fails(126)}),
            Step(
                "compose exec -T web hostname | sed -E 's/^[0-9a-f]{12}$/ID/'",
                {"output": Differs(row="Names", docker="ID", warren="exec-web.1")},
            ),
        ),
    ),
    Scenario(
        name="copy",
        compose="""
            services:
              web: {image: $REGISTRY/plain, volumes: [data:/data]}
            volumes: {data: }
            """,
        files={"file": "file", "tree/a": "a", "tree/sub/b": "b"},
        steps=(
            Step("up"),
            Step("compose cp file web:/scratch/", {"web /scratch/file": "file"}),
            Step("compose cp tree web:/data", {"web /data/tree/sub/b": "b"}),
            Step("compose cp tree/. web:/scratch/new", {"web /scratch/new/a": "a"}),
            Step("compose cp web:/data/log log && cat log", {"output": "start"}),
            Step("compose cp web:/data/tree back && cat back/sub/b", {"output": "b"}),
            Step("compose cp web:/absent .", {"exit": "1"}),
        ),
    ),
    Scenario(
        name="run",
        compose="""
            services:
              db: {image: $REGISTRY/plain}
              web:
                image: $REGISTRY/plain
                environment: {A: file}
                volumes: [data:/data]
                ports: ["18081:8080"]
                depends_on: [db]
              tool: {image: $REGISTRY/plain, command: echo default, profiles: [tools]}
            volumes: {data: }
            """,
        steps=(
            Step("compose run --rm -T --no-deps web echo $A", {"output": "", "db": None}),
            Step(
                "compose run --rm -T web sh -c 'wget -qO - db:8080/version; echo $A | tee /data/a'",
                {"output": "1 file", "db": "started", "web": None},
            ),
            Step("up", {"web /data/a": "file", "db": "kept"}),
            Step(
                "echo input | compose run --rm -T web sh -c 'cat > /data/b; exit 7'",
                {"exit": "7", "web": "kept", "web /data/b": "input"},
            ),
            Step(
                "compose run --rm -T -e A=flag -u 5 -w /data --entrypoint sh web"
                " -c 'echo $A $(id -u) $PWD'",
                {"output": "flag 5 /data"},
            ),
            Step("compose run --rm -T tool", {"output": "default"}),
            Step("compose run --rm -T web absent", {"exit": "1"}),
        ),
    ),
    Scenario(
        name="stop",
        compose="""
            services:
              db: {image: $REGISTRY/plain, volumes: [db:/data]}
              web:
                image: $REGISTRY/plain
                environment: [VERSION]
                volumes: [web:/data]
                depends_on: [db]
                restart: always
            volumes: {db: , web: }
            """,
        steps=(
            Step("up"),
            Step("VERSION=2 compose restart web", {"web": RESTARTED, "web $VERSION": None}),
            Step("compose stop web", {"web": None, "db": "kept"}),
            Step("compose start web", {"web /data/log": "start TERM start TERM start"}),
            Step("compose start", {"web": "kept"}),
            Step("compose stop db", {"db": None}),
            Step("compose stop", {"web": None}),
            Step("compose start web", {"web": "started", "db": "started"}),
            Step("compose stop && compose restart", {"web": RESTARTED, "db": RESTARTED}),
            Step("compose stop"),
            Step("up", {"web": "started", "db": "started"}),
            Step(
                "compose exec -T db touch /scratch/file && compose restart db",
                {
                    "db": RESTARTED,
                    "db /scratch/file": Differs(row="Restarts", docker="", warren=None),
                },
            ),
        ),
    ),
    Scenario(
        name="build",
        compose="""
            services:
              web:
                build: {context: ., args: [REGISTRY, "WORD=${WORD:-one}"]}
            """,
        files={
            "Dockerfile": """
                ARG REGISTRY
                FROM $REGISTRY/plain
                ARG WORD
                COPY source /version
                ENV WORD=$WORD
                """,
            "source": "1",
        },
        steps=(
            Step("compose build", {"web": None}),
            Step("up", {"web $WORD": "one"}),
            Step("up --build", {"web": "kept"}),
            Step("WORD=two compose build", {"web": "kept"}),
            Step("WORD=two up", {"web": "recreated", "web $WORD": "two"}),
            Step("echo 2 > source; WORD=two up --build", {"web": "recreated"}),
            Step("echo WRONG >> Dockerfile; up --build", {"exit": fails(17), "web": "kept"}),
            Step(
                "sed -i /WRONG/d Dockerfile; echo 3 > source; WORD=two up",
                {
                    "web": Differs(row="Builds", docker="kept", warren="recreated"),
                    "web image": Differs(row="Builds", docker="2", warren="3"),
                },
            ),
        ),
    ),
    Scenario(
        name="listings",
        compose="""
            services:
              db: {image: $REGISTRY/newer}
              web: {image: $REGISTRY/plain}
            """,
        steps=(
            Step("compose ps -q", {"exit": NOT_DEPLOYED}),
            Step("compose logs", {"exit": NOT_DEPLOYED}),
            Step("up"),
            Step("compose ls -q | grep listings", {"output": "listings"}),
            Step("compose ps -q | wc -l", {"output": "2"}),
            Step("compose ps --services | sort", {"output": "db web"}),
            Step("compose config --services | sort", {"output": "db web"}),
            Step("compose logs | grep -o 'version .' | sort", {"output": "version 1 version 2"}),
            Step(
                "compose logs --no-log-prefix --tail 1 db | grep -o 'v.*'",
                {"output": "version 2 has started"},
            ),
            Step(
                "compose stop db >&2 && compose ps -q | wc -l",
                {"output": Differs(row="`ps`", docker="1", warren="2")},
            ),
            Step("compose ps -q --status running | wc -l", {"output": "1"}),
            Step("compose ps -a -q | wc -l", {"output": "2"}),
            Step("compose logs db | grep -o 'version .'", {"output": "version 2"}),
            Step("compose down && ! compose ls -q | grep listings"),
        ),
    ),
    Scenario(
        name="mistakes",
        compose="""
            services:
              web: {image: $REGISTRY/plain}
            """,
        steps=(
            Step("up"),
            *(
                Step(f"compose {command}", {"exit": "1", "web": "kept"})
                for command in (
                    "up -d wbe",
                    "exec -T wbe true",
                    "run --rm -T wbe true",
                    "restart wbe",
                    "stop wbe",
                    "start wbe",
                    "pull wbe",
                    "build wbe",
                    "logs wbe",
                    "ps wbe",
                    "cp wbe:/version .",
                )
            ),
            Step("compose -f absent.yaml up -d", {"exit": fails(14)}),
            Step("up --absent", {"exit": fails(16, 2)}),
            Step("echo '  db: {imgae: a}' >> compose.yaml; up", {"exit": fails(15)}),
        ),
    ),
    Scenario(
        name="failing",
        compose="""
            services:
              web:
                image: $REGISTRY/plain
                command: ${COMMAND:-probe}
                restart: "no"
            """,
        steps=(
            Step("COMMAND=true up", {"web": None}),
            Step("COMMAND=absent up", {"exit": "1", "web": None}),
            Step(
                "compose down && COMMAND='sh -c \"exit 3\"' up",
                {"exit": Differs(row="`up`", docker="0", warren="1"), "web": None},
            ),
            Step(
                "compose down && COMMAND=absent compose up -d",
                {"exit": Differs(row="`up -d`", docker="1", warren="0")},
            ),
            Step("up", {"web": "started"}),
        ),
    ),
    Scenario(
        name="database",
        compose="""
            services:
              db:
                image: $REGISTRY/postgres:official
                environment: [VERSION]
                volumes: [db:/var/lib/postgresql/data]
                healthcheck: {test: pg_isready, interval: 1s, retries: 200}
                restart: unless-stopped
              stopped: {image: $REGISTRY/plain, restart: unless-stopped}
              plain: {image: $REGISTRY/plain}
            volumes: {db: }
            """,
        steps=(
            Step("up --wait"),
            Step(sql("create table t as select generate_series(1, 1000) n")),
            Step("VERSION=2 up --wait", {"db": "recreated"}),
            Step("compose exec -T db pg_dump > dump.sql && " + sql("drop table t")),
            Step("compose down && up --wait && compose exec -T db psql < dump.sql"),
            Step("compose stop stopped"),
            Step(
                f"until {sql('select sum(n) from t')} 2> /dev/null; do :; done | tail -n 1",
                {
                    "output": "500500",
                    "stopped": None,
                    "db": RESTARTED,
                    "plain": Differs(row="No `restart` key", docker=None, warren="recreated"),
                },
                reboot=True,
            ),
        ),
    ),
)
