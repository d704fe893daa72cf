"""Calls `server.py` from inside a test task, and prints a JSON report when it ends.

    load.py http://api:8080/ --count 150          one request after another, on one connection
    load.py grpc://api:9090 --count 200
    load.py http://api:8080/ grpc://api:9090 --rate 250 --connections 4     until SIGTERM

It never retries, so each failure in the report is one that an application would have seen. As it
does by default, gRPC moves a call that no server has received to a new connection after a GOAWAY.
"""

import argparse
import asyncio
import itertools
import json
import os
import signal
import statistics
import time
from collections import Counter
from urllib.parse import urlsplit

TIMEOUT = 20


class HttpClient:
    """One HTTP/1.1 connection, which is reopened after the server has closed it."""

    def __init__(self, url, options):
        self._url, self._reader, self._writer = url, None, None
        headers = [f"Host: {url.netloc}", *options.header]
        headers += ["Connection: close"] if options.new else []
        body = "" if options.method in ("GET", "HEAD") else "{}"
        headers += [f"Content-Length: {len(body)}"] if body else []
        lines = (f"{options.method} {url.path or '/'} HTTP/1.1", *headers, "", body)
        self._request = "\r\n".join(lines).encode()

    async def call(self):
        if self._writer is None or self._reader.at_eof():
            self.reset()
            address = (self._url.hostname, self._url.port or 80)
            self._reader, self._writer = await asyncio.open_connection(*address)
        self._writer.write(self._request)
        first, *lines = (await self._reader.readuntil(b"\r\n\r\n")).decode().lower().split("\r\n")
        headers = dict(line.split(": ", 1) for line in lines if line)
        size = 0 if self._request.startswith(b"HEAD") else int(headers.get("content-length", 0))
        body = await self._reader.readexactly(size)
        if headers.get("connection") == "close":
            self.reset()
        return first.split(" ")[1], body

    def reset(self):
        if self._writer is not None:
            self._writer.close()
        self._writer = None


class GrpcClient:
    """One gRPC channel, with a connection of its own."""

    def __init__(self, url, _options):
        import grpc

        options = (
            ("grpc.use_local_subchannel_pool", 1),
            ("grpc.dns_enable_srv_queries", 0),
            ("grpc.service_config_disable_resolution", 1),
        )
        self._channel = grpc.aio.insecure_channel(url.netloc, options=options)
        self._call, self._error = self._channel.unary_unary("/mesh.App/Call"), grpc.RpcError

    async def call(self):
        try:
            return "200", await self._call(b"")
        except self._error as error:
            return error.code().name, error.details().encode()

    def reset(self):
        """Does nothing, because the channel reconnects by itself."""


class Report:
    def __init__(self):
        self.outcomes, self.failures, self.latencies = Counter(), [], []
        self.seen = {key: Counter() for key in ("task", "version", "caller")}

    def add(self, url, outcome, body, seconds):
        self.outcomes[outcome] += 1
        self.latencies.append(seconds * 1000)
        if outcome != "200":
            at = time.strftime("%T")
            self.failures.append(f"{at} {url.geturl()} {outcome} after {seconds:.1f}s {body[:200]}")
        elif body.startswith(b"{"):
            answer = json.loads(body)
            for key, counter in self.seen.items():
                counter[answer.get(key, "")] += 1

    def summary(self):
        return {
            "sent": len(self.latencies),
            "failed": len(self.failures),
            "outcomes": self.outcomes,
            "first_failures": self.failures[:10],
            "median_ms": statistics.median(self.latencies or [0]),
            "fastest_ms": min(self.latencies, default=0),
            **{f"{key}s": counter for key, counter in self.seen.items()},
        }


async def send(url, options, turns, report, stop):
    """Sends requests on one connection. `turns` yields the time at which each is due."""
    client = (GrpcClient if url.scheme == "grpc" else HttpClient)(url, options)
    for due in turns:
        await asyncio.sleep(max(0, due - time.monotonic()))
        if stop.is_set():
            return
        began = time.monotonic()
        try:
            async with asyncio.timeout(TIMEOUT):
                outcome, body = await client.call()
        except (OSError, EOFError) as error:
            client.reset()
            outcome, body = type(error).__name__, str(error).encode()
        report.add(url, outcome, body, time.monotonic() - began)


async def main(options):
    report, stop = Report(), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    if options.started:
        os.mknod(options.started)
    began = time.monotonic()
    interval = len(options.urls) / options.rate if options.rate else 0
    turns = itertools.islice(itertools.count(began, interval), options.count)
    shares = itertools.tee(turns, len(options.urls))
    await asyncio.gather(
        *(
            send(urlsplit(url), options, share, report, stop)
            for url, share in zip(options.urls, shares, strict=True)
            for _ in range(options.connections)
        )
    )
    print(json.dumps({**report.summary(), "seconds": time.monotonic() - began}), flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser()
    parser.add_argument("urls", nargs="+")
    parser.add_argument("--count", type=int, help="requests to each URL; by default until SIGTERM")
    parser.add_argument("--rate", type=float, help="requests a second, to all URLs together")
    parser.add_argument("--connections", type=int, default=1, help="connections to each URL")
    parser.add_argument("--method", default="GET")
    parser.add_argument("--header", action="append", default=[])
    parser.add_argument("--new", action="store_true", help="use a connection for each request")
    parser.add_argument("--started", help="a file to create once SIGTERM is handled")
    asyncio.run(main(parser.parse_args()))
