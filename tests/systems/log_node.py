"""A replicated log. By default, a follower stores each message at its position and hides those behind a gap.

The second argument lists its deviations:

appends       A follower appends messages in order of arrival.
shares-count  The leader counts the acknowledgements of all writes together.
queues        A follower acknowledges at once, and stores one message per 150 ms.
lists-late    The leader lists a message only when it responds.
waking        The leader rejects every write in its first 2 s.
resets-count  The leader has one count of acknowledgements, which each write resets. Only its last follower has a delay.
capped        The leader lowers W to the number of followers.
duplicates    A follower lists each message twice.
gap-status    A follower responds with status 503 while it has a gap.
keeps-file    A node starts with the messages that the leader of an earlier cluster wrote to a file.
resends       The leader sends all messages with each one.
lazy          The leader replicates nothing at W = 0.
counts-itself The leader is one of the W nodes.
ignores-w     The leader waits for no follower.
verbose       The leader lists objects instead of texts.
own-paths     The leader and the followers have different, unusual paths. A request to a third one disables a follower.
gateway       The node stores nothing, and returns the list of the service `master`.
"""

import itertools
import json
import pathlib
import queue
import sys
import threading
import time
import urllib.request

import lab

MODES = sys.argv[2].split(",")
FOLLOWERS = lab.followers()
DELAY = lab.delay("MIN_DELAY_MS", "MAX_DELAY_MS", 0.001)
changed = threading.Condition()
messages = {}
acknowledged = dict.fromkeys(FOLLOWERS, 0)
pending = queue.Queue()
completed = []
disabled = threading.Event()
STARTED = time.monotonic()
FILE = pathlib.Path("messages")
if "keeps-file" in MODES and FILE.exists():
    messages.update(enumerate(FILE.read_text().split()))


def store(entry):
    with changed:
        messages[len(messages) if "appends" in MODES else entry["position"]] = entry["message"]


def store_pending():
    while True:
        store(pending.get())
        time.sleep(0.15)


def send(url, entry):
    for position in range(entry["position"] if "resends" in MODES else 0):
        lab.post(f"{url}/replicate", {"position": position, "message": messages[position]})
    is_stored = lab.post(f"{url}/replicate", entry)
    with changed:
        acknowledged[url] += bool(is_stored)
        changed.notify_all()
    return is_stored


def replicate_with_one_count(entry, quorum):
    with changed:
        acknowledged.update(dict.fromkeys(FOLLOWERS, 0))
    for url in FOLLOWERS:
        delay_s = 0.3 if url == FOLLOWERS[-1] else 0
        threading.Timer(delay_s, send, (url, entry)).start()
    with changed:
        return changed.wait_for(lambda: sum(acknowledged.values()) >= quorum, 2)


def append(message, quorum):
    with changed:
        position = len(messages)
        messages[position] = message
    entry = {"position": position, "message": message}
    if quorum == 0 and "lazy" in MODES:
        return True
    if "resets-count" in MODES:
        return replicate_with_one_count(entry, quorum)
    if "shares-count" not in MODES:
        return lab.replicate(FOLLOWERS, DELAY, lambda url: send(url, entry), quorum) >= quorum
    threading.Thread(target=lab.replicate, args=(FOLLOWERS, DELAY, lambda url: send(url, entry), 0)).start()
    with changed:
        return changed.wait_for(lambda: sum(count > position for count in acknowledged.values()) >= quorum, 2)


def visible():
    if lab.LEADER and "lists-late" in MODES:
        return list(completed)
    shown = [messages[at] for at in itertools.takewhile(messages.__contains__, itertools.count())]
    return shown + shown if "duplicates" in MODES and not lab.LEADER else shown


def write(message, quorum):
    quorum = 0 if "ignores-w" in MODES else quorum - ("counts-itself" in MODES)
    if "waking" in MODES and time.monotonic() < STARTED + 2:
        return 503
    has_quorum = append(message, min(quorum, len(FOLLOWERS)) if "capped" in MODES else quorum)
    completed.append(message)
    if "keeps-file" in MODES:
        FILE.write_text(" ".join(completed))
    return 200 if has_quorum else 503


def is_served(request):
    path = "/" + "/".join(request.path)
    if path == "/hush" and not lab.LEADER:
        disabled.set()
    if request.method == "POST" and disabled.is_set():
        return False
    return path == "/journal" + "/lines" if lab.LEADER else request.method == "POST" or path == "/copies"


def answer(request):
    if "gateway" in MODES:
        return 200, json.load(urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://master"))
    if "own-paths" in MODES and not is_served(request):
        return 404, {}
    if request.method == "GET":
        with changed:
            has_gap = len(visible()) < len(messages)
            shown = [{"text": text} for text in visible()] if lab.LEADER and "verbose" in MODES else visible()
            return (503 if has_gap and "gap-status" in MODES else 200), shown
    if lab.LEADER:
        return write(request.body["message"], int(request.body["w"])), {}
    if "queues" in MODES:
        pending.put(request.body)
    else:
        store(request.body)
    return 200, {}


threading.Thread(target=store_pending, daemon=True).start()
lab.serve(answer)
