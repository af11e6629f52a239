"""A node that repeats its token and its key prefix in responses, in its log and in its data, in many spellings.

The leader accepts every second write, and copies it to the followers before it responds. PADDING moves the token to the
place where labctl truncates a response.
"""

import html
import json
import os
import shlex
import sys
import urllib.parse
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

TOKEN, PREFIX = os.environ["API_TOKEN"], os.environ["PREFIX"]
FOLLOWERS = [url for url in os.environ["FOLLOWERS"].split(",") if url]
store: dict[str, str] = {}


def spellings(text: str) -> list[str]:
    return [
        text,
        json.dumps(text),
        json.dumps(text, ensure_ascii=False).replace("/", "\\/"),
        json.dumps(json.dumps(text)),
        json.dumps(text.encode().decode("latin-1")),
        urllib.parse.quote(text),
        urllib.parse.quote_plus(text),
        shlex.quote(text),
        "'" + text.replace("'", "'\\''") + "'",
        repr(text),
        repr(text.encode()),
        html.escape(text),
    ]


class Node(BaseHTTPRequestHandler):
    def respond(self, status: int, body: str) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_PUT(self) -> None:
        key = urllib.parse.unquote(self.path.removeprefix("/kv/"))
        body = self.rfile.read(int(self.headers["content-length"]))
        if FOLLOWERS:
            number = int(self.headers["x-write-id"])
            if self.headers["authorization"].encode("latin-1").decode() != f"Bearer {TOKEN}":
                return self.respond(403, "wrong token")
            if number % 2:
                quoted = spellings(TOKEN)[number // 2 % 12]
                print(*spellings(TOKEN), *spellings(PREFIX), sep="\n", file=sys.stderr, flush=True)
                return self.respond(500, "." * int(os.environ["PADDING"]) + quoted)
        store[key] = json.loads(body)["value"]
        store[f"{PREFIX}session-{TOKEN}"] = TOKEN
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for url in FOLLOWERS:
            opener.open(urllib.request.Request(url + self.path, body, method="PUT")).read()
        return self.respond(200, json.dumps({"status": PREFIX}))

    def do_GET(self) -> None:
        key = urllib.parse.unquote(self.path.removeprefix("/kv/"))
        if self.path == "/debug/store":
            return self.respond(200, json.dumps(dict(store)))
        return self.respond(200 if key in store else 404, json.dumps({"value": store.get(key), "token": TOKEN}))


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Node).serve_forever()
