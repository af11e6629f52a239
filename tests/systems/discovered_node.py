"""A node with an unusual API and delays in seconds. It reports a missed quorum only in the body, and logs to its directory.

FAULT selects a deviation: `own-names` ignores the variables, `counts-itself` needs one follower fewer, `prose` answers reads in words,
`raises` fails every write, and with `leader-dump` the only read is a dump on the leader.
"""

import json
import os
import queue
import random
import threading
import time
import urllib.parse
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

FAULT = os.environ.get("FAULT", "")
SETTINGS = {} if FAULT == "own-names" else dict(os.environ)
FOLLOWERS = [url for url in os.environ.get("FOLLOWERS", "").split(",") if url]
QUORUM = int(SETTINGS.get("WRITE_QUORUM", "3")) - (FAULT == "counts-itself")
DELAYS = float(SETTINGS.get("MIN_DELAY", "0")), float(SETTINGS.get("MAX_DELAY", "0"))
store: dict[str, str] = {}


def send(url: str, body: bytes, results: queue.Queue[bool]) -> None:
    time.sleep(random.uniform(*DELAYS))
    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + "/api/set", body, timeout=5).read()
        results.put(True)
    except OSError:
        results.put(False)


def replicate(body: bytes) -> bool:
    if not FOLLOWERS or os.environ.get("ROLE") == "follower" or QUORUM == 0:
        return True
    results: queue.Queue[bool] = queue.Queue()
    for url in FOLLOWERS:
        threading.Thread(target=send, args=(url, body, results), daemon=True).start()
    acks = 0
    for _ in FOLLOWERS:
        acks += results.get()
        if acks >= QUORUM:
            return True
    return False


class Node(BaseHTTPRequestHandler):
    def respond(self, status: int, body: object) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def do_POST(self) -> None:
        # Like many handwritten servers, this one compares header names case-sensitively.
        body = self.rfile.read(int(dict(self.headers).get("Content-Length", "0")))
        if self.path != "/api/set":
            return self.respond(404, {})
        write = json.loads(body)
        store[write["name" if FAULT == "raises" else "key"]] = write["value"]
        return self.respond(200, {"result": {"status": "stored" if replicate(body) else "partial"}})

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        if FAULT == "leader-dump":
            return self.respond(200, dict(store)) if FOLLOWERS and url.path == "/api/get" else self.respond(404, {})
        if url.path == "/api/get":
            value = store.get(url.query.removeprefix("key="), "")
            return self.respond(200, f"The value is {value}" if FAULT == "prose" else {"data": {"value": value}})
        if url.path == "/api/all" and FAULT != "prose":
            return self.respond(200, {"items": [{"id": key, "text": text} for key, text in list(store.items())]})
        return self.respond(404, {})


with open("node.log", "a") as log:
    log.write("started\n")
ThreadingHTTPServer((os.environ["HOST"], int(os.environ["PORT"])), Node).serve_forever()
