"""Stores each upload as a file in the working directory, and returns the content of all uploads."""

import time
from pathlib import Path

from flask import Flask, request

application = Flask(__name__)


@application.post("/")
def upload() -> str:
    Path(f"{time.time_ns()}.upload").write_bytes(request.get_data())
    return ""


@application.get("/")
def download() -> bytes:
    Path("README").stat()  # Fails if the volume was not populated from the image.
    return b"\n".join(path.read_bytes() for path in sorted(Path().glob("*.upload")))
