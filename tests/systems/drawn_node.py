"""A correct node for drawn Compose projects. It depends on whatever its variables name, and fails without it.

With FAULT=open-followers, followers accept writes from clients. With CLOSES, it closes connections without notice.
It listens after START_AFTER_S seconds. With NEEDS_FOLLOWERS, the leader crashes unless its followers are listening already.
It answers 503 for LOADS_FOR_S seconds. With REGISTERS, a follower listens, announces itself to the leader after
REGISTER_AFTER_S seconds, and exits if that fails.
"""

import json
import os
import queue
import random
import socket
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

env = os.environ.get
FOLLOWERS = [url for url in env("FOLLOWERS", "").split(",") if url]
DELAYS_MS = float(env("MIN_DELAY_MS", "0")), float(env("MAX_DELAY_MS", "0"))
IS_LEADER = bool(FOLLOWERS) or env("ROLE") == "leader"
LOADED_AT = time.time() + float(env("LOADS_FOR_S", "0"))
store: dict[str, str] = {}


def send(url: str, body: bytes, results: queue.Queue[bool]) -> None:
    time.sleep(random.uniform(*DELAYS_MS) / 1000)
    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, body, timeout=2).read()
        results.put(True)
    except OSError:
        results.put(False)


def replicate(key: str, body: bytes) -> bool:
    if cache := env("CACHE_HOST") or env("HIDDEN_CACHE") and "cache":
        socket.gethostbyname(cache)
    results: queue.Queue[bool] = queue.Queue()
    # A follower may register during the write.
    followers = list(FOLLOWERS)
    for url in followers:
        threading.Thread(target=send, args=(f"{url}/replicate/{key}", body, results)).start()
    acks = 0
    for _ in followers:
        acks += results.get()
        if acks >= int(os.environ["WRITE_QUORUM"]):
            return True
    return not IS_LEADER


def register() -> None:
    time.sleep(float(env("REGISTER_AFTER_S", "0")))
    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://leader:8000/register", b"").read()
    except OSError:
        os._exit(1)


class Node(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1" if env("CLOSES") else "HTTP/1.0"

    def respond(self, status: int, body: object) -> None:
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)
        self.close_connection = True

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        route, _, key = self.path[1:].partition("/")
        if time.time() < LOADED_AT:
            return self.respond(503, {})
        if route == "register":
            FOLLOWERS[:] = {*FOLLOWERS, f"http://{self.client_address[0]}:8000"}
            return self.respond(200, {})
        if route not in ("kv", "replicate") or not key:
            return self.respond(404, {})
        if route == "kv" and not IS_LEADER and env("FAULT") != "open-followers":
            return self.respond(403, {})
        store[key] = json.loads(body)["value"]
        if path := env("STORE_FILE"):
            with open(path, "a") as file:
                file.write(key)
        return self.respond(200 if route == "replicate" or replicate(key, body) else 503, {})

    def do_GET(self) -> None:
        key = self.path.removeprefix("/kv/")
        if time.time() < LOADED_AT:
            return self.respond(503, {})
        if self.path == "/dump":
            return self.respond(200, dict(store))
        return self.respond(200, {"value": store[key]}) if key in store else self.respond(404, {})


if path := env("SEED_FILE"):
    os.stat(path)
if env("NEEDS_FOLLOWERS"):
    for follower in FOLLOWERS:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{follower}/dump").read()
time.sleep(float(env("START_AFTER_S", "0")))
ThreadingHTTPServer.request_queue_size = 128
server = ThreadingHTTPServer(("0.0.0.0", 8000), Node)
if env("REGISTERS"):
    threading.Thread(target=register).start()
server.serve_forever()
