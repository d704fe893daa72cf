"""Writes to both example databases through their usual client libraries. It runs in a task.

Without arguments, it writes consecutive numbers forever, and appends `NUMBER TIME PRIMARY` to
/tmp/SERVICE for each acknowledged one. With a service's name, it prints the primary's numbers.
"""

import itertools
import os
import sys
import threading
import time
from pathlib import Path

import psycopg2
import redis

PASSWORD = os.environ["PASSWORD"]
SLOTS = (1, 2, 3)


class Redis:
    def __init__(self) -> None:
        options = {"password": PASSWORD, "socket_timeout": 2}
        sentinels = [(f"{slot}.tasks.redis", 26379) for slot in SLOTS]
        self.primary, port = redis.Sentinel(sentinels, sentinel_kwargs=options).discover_master(
            "main"
        )
        self.client = redis.Redis(self.primary, port, **options)

    def write(self, number: int) -> bool:
        # A pipeline uses one connection, and WAIT covers only the writes of its own connection.
        pipeline = self.client.pipeline(transaction=False).sadd("numbers", number)
        _, replicas = pipeline.wait(1, 1000).execute()
        return replicas > 0

    def read(self) -> list[int]:
        return [int(number) for number in self.client.smembers("numbers")]


class Postgres:
    def __init__(self) -> None:
        connection = psycopg2.connect(
            host=",".join(f"{slot}.tasks.postgres" for slot in SLOTS),
            target_session_attrs="read-write",
            user="postgres",
            password=PASSWORD,
            connect_timeout=2,
            tcp_user_timeout=3000,
            keepalives_idle=2,
            keepalives_interval=1,
        )
        connection.autocommit = True
        self.primary, self.cursor = connection.info.host, connection.cursor()
        self.cursor.execute("CREATE TABLE IF NOT EXISTS numbers (number int)")

    def write(self, number: int) -> bool:
        self.cursor.execute("INSERT INTO numbers VALUES (%s)", (number,))
        return True

    def read(self) -> list[int]:
        self.cursor.execute("SELECT number FROM numbers")
        return [number for (number,) in self.cursor]


DATABASES = {"redis": Redis, "postgres": Postgres}


def write_forever(service: str) -> None:
    database = None
    with Path("/tmp", service).open("x", buffering=1) as acknowledged:
        for number in itertools.count():
            time.sleep(0.05 if database else 0.3)
            try:
                database = database or DATABASES[service]()
                if database.write(number):
                    acknowledged.write(f"{number} {time.monotonic()} {database.primary}\n")
                else:
                    database = None
            except (redis.RedisError, psycopg2.Error) as error:
                print(service, repr(error), flush=True)
                database = None


if __name__ == "__main__":
    if sys.argv[1:]:
        print(*DATABASES[sys.argv[1]]().read())
    else:
        for name in DATABASES:
            threading.Thread(target=write_forever, args=(name,)).start()
