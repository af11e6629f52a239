"""A correct node that has only the assignment's routes, so its followers have no read by key.

OTHER_ROLE_STATUS is the response to a route of the other role.
"""

import json
import os
import queue
import random
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote

IS_LEADER = os.environ["ROLE"] == "leader"
FOLLOWERS = [url for url in os.environ.get("FOLLOWERS", "").split(",") if url]
QUORUM = int(os.environ.get("WRITE_QUORUM", "1"))
DELAY_MS = float(os.environ.get("MIN_DELAY_MS", "0")), float(os.environ.get("MAX_DELAY_MS", "0"))
TIMEOUT_S = float(os.environ.get("REPLICATION_TIMEOUT_S", "2"))
OTHER_ROLE_STATUS = int(os.environ.get("OTHER_ROLE_STATUS", "404"))
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
store: dict[str, str] = {}


def send(url: str, body: bytes, results: queue.Queue[bool]) -> None:
    time.sleep(random.uniform(*DELAY_MS) / 1000)
    try:
        OPENER.open(url, body, TIMEOUT_S).close()
        results.put(True)
    except OSError:
        results.put(False)


def replicate(key: str, body: bytes) -> bool:
    results: queue.Queue[bool] = queue.Queue()
    for follower in FOLLOWERS:
        threading.Thread(target=send, args=(f"{follower}/replicate/{key}", body, results), daemon=True).start()
    acks = 0
    for _ in FOLLOWERS:
        acks += results.get()
        if acks >= QUORUM:
            return True
    return False


def route(method: str, path: str, body: bytes) -> tuple[int, object]:
    name, _, key = path[1:].partition("/")
    match method, name:
        case "GET", "health":
            return 200, {"status": "ok"}
        case "GET", "debug" if key == "store":
            return 200, dict(store)
        case _, "kv" | "replicate" if (name == "kv") != IS_LEADER:
            return OTHER_ROLE_STATUS, {}
        case "GET", "kv" if unquote(key) in store:
            return 200, {"value": store[unquote(key)]}
        case ("PUT", "kv") | ("POST", "replicate"):
            store[unquote(key)] = json.loads(body)["value"]
            return (200 if not IS_LEADER or replicate(key, body) else 503), {}
    return 404, {}


class Handler(BaseHTTPRequestHandler):
    def respond(self) -> None:
        status, body = route(self.command, self.path, self.rfile.read(int(self.headers.get("content-length", "0"))))
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    do_GET = do_POST = do_PUT = respond

    def log_message(self, format: str, *args: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128


Server((os.environ.get("HOST", "127.0.0.1"), int(os.environ["PORT"])), Handler).serve_forever()
