"""The smallest node that labctl can measure."""

import json
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import islice
from urllib.request import urlopen

store = {}
pool = ThreadPoolExecutor(100)


def replicate(follower, key, body):
    time.sleep(random.uniform(int(os.environ["MIN_DELAY_MS"]), int(os.environ["MAX_DELAY_MS"])) / 1000)
    urlopen(f"{follower}/replicate/{key}", body).close()


class Node(BaseHTTPRequestHandler):
    def respond(self, status, body):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def do_GET(self):
        key = self.path.split("/")[-1]
        if self.path.startswith("/kv/"):
            self.respond(200 if key in store else 404, {"value": store.get(key)})
        else:
            self.respond(200, dict(store))

    def do_POST(self):
        key = self.path.split("/")[-1]
        body = self.rfile.read(int(self.headers["content-length"]))
        store[key] = json.loads(body)["value"]
        if self.path.startswith("/kv/"):
            sent = [pool.submit(replicate, follower, key, body) for follower in os.environ["FOLLOWERS"].split(",")]
            for request in islice(as_completed(sent), int(os.environ["WRITE_QUORUM"])):
                request.result()
        self.respond(200, {})

    do_PUT = do_POST

    def log_message(self, *_):
        pass


with open("config.json") as config:
    ThreadingHTTPServer((json.load(config)["host"], 8000), Node).serve_forever()
