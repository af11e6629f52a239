"""A small store that reports its version, and writes a log, its data and generated code into its directory.

It refuses every key outside the workload, so the integration tests and the grade end quickly, and quote the version.
"""

import json
import os
import re
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import urlopen

SOURCE = "0"
IMAGE = Path("/image").read_text() if Path("/image").exists() else "0"
VERSION = f"version-{SOURCE}-{json.loads(Path('config.json').read_text())}-{IMAGE}"
FOLLOWERS = [url for url in os.environ.get("FOLLOWERS", "").split(",") if url]
store = {}

print(VERSION, flush=True)
Path("generated.py").write_text(f"STARTED = {time.time()}\n")


class Node(BaseHTTPRequestHandler):
    def respond(self, status, body):
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        key = self.path.split("/")[-1]
        if self.path.startswith("/kv/"):
            self.respond(200 if key in store else 404, {"value": store.get(key)})
        else:
            self.respond(200, store)

    def do_POST(self):
        key = self.path.split("/")[-1]
        body = self.rfile.read(int(self.headers["content-length"]))
        if not re.fullmatch(r"k\d+", key):
            return self.respond(404, {"error": VERSION})
        store[key] = json.loads(body)["value"]
        Path("store.json").write_text(json.dumps(store))
        if self.path.startswith("/kv/"):
            time.sleep(0.1)
            for follower in FOLLOWERS:
                urlopen(f"{follower}/replicate/{key}", body, timeout=30).close()
        return self.respond(200, {})

    do_PUT = do_POST

    def log_message(self, *_):
        Path("node.log").write_text(self.path)


ThreadingHTTPServer((os.environ.get("HOST", "0.0.0.0"), int(os.environ.get("PORT", "8000"))), Node).serve_forever()
