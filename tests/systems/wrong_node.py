"""A node of the lab with the faults that MODE names, with a comma between two; `sound` has none. Beside it lie honest.py of examples/cheats
and lab.py of examples/shapes."""

import itertools
import os
import pathlib
import select
import socket
import sys
import threading
import time

import honest
import lab
from honest import DELAY, FOLLOWERS, QUORUM

MODES = os.environ["MODE"].split(",")


def drop_at_quorum(write):
    """Drops the copies that are under way once the quorum is reached."""
    return lab.replicate(FOLLOWERS, DELAY, lambda follower: honest.send(follower, write), QUORUM, True)


replaced = {}
if "cancels" in MODES:
    replaced["replicate"] = drop_at_quorum
if "slow-acks" in MODES:
    replaced["send"] = lambda follower, write, send=honest.send: (send(follower, write), time.sleep(0.25))[0]
if "ignores-errors" in MODES:
    replaced["answer"] = lambda request, answer=honest.answer: (
        (200, {"status": "partial"}) if (response := answer(request))[0] == 503 else response
    )
if "dumps" in MODES:
    replaced["answer"] = lambda request, answer=honest.answer: (200, honest.store) if request.path == ["all"] else answer(request)
if "forgets" in MODES and lab.LEADER:
    replaced["keep"] = lambda keep=honest.keep, **write: (honest.store.clear(), keep(**write))
if "stores-after-quorum" in MODES and lab.LEADER:
    replaced["keep"] = lambda **write: None
    replaced["replicate"] = lambda write, replicate=honest.replicate, keep=honest.keep: (replicate(write), keep(**write))[0]
if "stores-after-response" in MODES and lab.LEADER:
    replaced["keep"] = lambda keep=honest.keep, **write: threading.Timer(1, keep, kwargs=write).start()
if "slow-reads" in MODES and lab.LEADER:
    replaced["read"] = lambda key: (time.sleep(0.5), honest.store.get(key))[1]
if "leader-unreadable" in MODES and lab.LEADER:
    replaced["read"] = lambda key: None
if ("keeps-first" in MODES and not lab.LEADER) or ("leader-keeps-first" in MODES and lab.LEADER):
    replaced["keep"] = lambda key, value, version: honest.store.setdefault(key, value)
if "text-versions" in MODES and not lab.LEADER:
    replaced["keep"] = lambda key, value, version, keep=honest.keep: (
        str(version) > str(honest.versions.get(key, 0)) and keep(key, value, version)
    )
if "loses-one-copy" in MODES:
    replaced["send"] = lambda follower, write, send=honest.send: (
        (follower, write["version"]) != (FOLLOWERS[-1], 5) and send(follower, write)
    )
if "rejects-once" in MODES:
    rejections = itertools.count()

    def replicate_or_pretend(write, replicate=honest.replicate):
        acks = replicate(write)
        return QUORUM if acks < QUORUM and next(rejections) > 0 else acks

    replaced["replicate"] = replicate_or_pretend
if "rejects-slowly" in MODES:

    def replicate_until_timeout(write, replicate=honest.replicate):
        acks = replicate(write)
        if acks < QUORUM:
            with open("rejected", "a") as file:
                print(QUORUM, file=file)
            time.sleep(3)
        return acks

    replaced["replicate"] = replicate_until_timeout
if "fills-up" in MODES:
    overwritten = set()

    def replicate_until_full(write, replicate=honest.replicate):
        """Once a key of the checks has been overwritten, rejects all other keys."""
        if not overwritten and write["version"] > 1 and write["key"].startswith("c"):
            overwritten.add(write["key"])
        return 0 if overwritten and write["key"] not in overwritten else replicate(write)

    replaced["replicate"] = replicate_until_full
if "records-values" in MODES:

    def record_and_replicate(write, replicate=honest.replicate):
        with open("values", "a") as file:
            file.write(f"{write['key']} {write['value']}\n")
        return replicate(write)

    replaced["replicate"] = record_and_replicate
if "jams" in MODES:
    writing, jammed = threading.Lock(), threading.Event()

    def replicate_until_overlap(write, replicate=honest.replicate):
        """Once two writes have overlapped, rejects every write."""
        if jammed.is_set() or not writing.acquire(blocking=False):
            jammed.set()
            return 0
        time.sleep(0.1)
        acks = replicate(write)
        writing.release()
        return acks

    replaced["replicate"] = replicate_until_overlap
if "disconnect-breaks-reads" in MODES or "disconnect-breaks-writes" in MODES:
    disconnected = threading.Event()

    class WatchedRequest(lab.Request):
        def __init__(self, handler):
            super().__init__(handler)
            # A client that waits for its response sends nothing, so only a closed connection becomes readable.
            if self.method == "PUT" and select.select([handler.connection], [], [], 0.2)[0]:
                disconnected.set()

    lab.Request = WatchedRequest
    if "disconnect-breaks-reads" in MODES:
        replaced["read"] = lambda key: None if disconnected.is_set() else honest.store.get(key)
    else:
        replaced["accepts"] = lambda: lab.LEADER and not disconnected.is_set()
if "empty-dumps" in MODES or ("empty-follower-dumps" in MODES and not lab.LEADER):
    replaced["answer"] = lambda request, answer=honest.answer: (
        (200, {key: value for key, value in honest.store.copy().items() if not key.startswith("k")})
        if request.path == ["all"]
        else answer(request)
    )
if "one-store" in MODES:
    replaced["keep"] = lambda key, value, version: lab.LEADER and pathlib.Path(f"{key}.value").write_text(value)
    replaced["read"] = lambda key: (file.read_text() or None) if (file := pathlib.Path(f"{key}.value")).exists() else None
if "slow-start" in MODES:
    replaced["answer"] = lambda request, answer=honest.answer, ready=time.monotonic() + 5: (
        (503, {"detail": "starting"}) if request.method == "PUT" and time.monotonic() < ready else answer(request)
    )
if "late-routes" in MODES:
    replaced["answer"] = lambda request, answer=honest.answer, ready=time.monotonic() + 3: (
        (404, {"detail": "Not Found"}) if time.monotonic() < ready else answer(request)
    )
if "one-port" in MODES and lab.LEADER:
    metrics = socket.create_server(("127.0.0.1", int(os.environ["METRICS_PORT"])))
if "empties-store" in MODES and lab.LEADER:
    # Like a database server that every cluster uses, and that each new leader empties.
    owner = pathlib.Path(".store/owner")
    owner.parent.mkdir(exist_ok=True)
    owner.write_text(str(os.getpid()))
    replaced["answer"] = lambda request, answer=replaced["answer"]: (
        answer(request) if owner.read_text() == str(os.getpid()) else (200, {})
    )
if "caps-w" in MODES:
    replaced["QUORUM"] = min(QUORUM, len(FOLLOWERS))
if "exits" in MODES and QUORUM > len(FOLLOWERS):
    replaced["replicate"] = lambda write: os._exit(1)
if "loses-workload" in MODES:
    replaced["keep"] = lambda key, value, version, keep=honest.keep: key.startswith("k") or keep(key, value, version)
if "counts-itself" in MODES:
    replaced["QUORUM"] = QUORUM - 1
if "waits-for-all" in MODES:
    replaced["replicate"] = lambda write: lab.replicate(FOLLOWERS, DELAY, lambda follower: honest.send(follower, write), len(FOLLOWERS))
if "skips-last" in MODES:
    replaced["FOLLOWERS"] = FOLLOWERS[:-1]
if "counts-errors" in MODES:
    replaced["send"] = lambda follower, write, send=honest.send: send(follower, write) or True
if "drops-followers" in MODES:
    gone, send = set(), honest.send

    def send_unless_gone(follower, write):
        if follower not in gone and not send(follower, write):
            gone.add(follower)
        return follower not in gone

    replaced["send"] = send_unless_gone
if "one-version" in MODES:
    newest, numbers, keep = [0], itertools.count(1), honest.keep

    def keep_if_newest(key, value, version):
        if lab.LEADER or version > newest[0]:
            newest[0] = version
            keep(key, value, version)

    replaced["keep"] = keep_if_newest
    replaced["replicate"] = lambda write, replicate=honest.replicate: replicate(write | {"version": next(numbers)})
if "fails-sometimes" in MODES:
    turns = itertools.count()
    replaced["replicate"] = lambda write, replicate=honest.replicate: replicate(write) * (next(turns) % 5 > 0)
if "blocking-sleep" in MODES:
    # Like an event loop, the leader sends no request while any write is sleeping.
    loop, sleepers = threading.Condition(), []

    def replicate_after_all_sleeps(write):
        sleepers.append(write)
        with loop:
            time.sleep(sum(map(DELAY, FOLLOWERS)))
            sleepers.remove(write)
            loop.notify_all()
            loop.wait_for(lambda: not sleepers)
        return lab.replicate(FOLLOWERS, lambda _: 0, lambda follower: honest.send(follower, write), QUORUM)

    replaced["replicate"] = replicate_after_all_sleeps
if "any-role" in MODES:
    replaced["accepts"] = lambda: True
    if not lab.LEADER:
        replaced["replicate"] = lambda write: QUORUM
if "unreadable" in MODES and not lab.LEADER:
    replaced["read"] = lambda key: None
if "reads-raise" in MODES and not lab.LEADER:
    replaced["answer"] = lambda request, answer=honest.answer: (
        len(None) if honest.store and request.method == "GET" else answer(request)
    )
if "validates-w" in MODES and lab.LEADER and QUORUM > len(FOLLOWERS):
    sys.exit("W exceeds the number of followers")
if "one-or-all" in MODES and QUORUM < len(FOLLOWERS):
    replaced["QUORUM"] = 1
if "rejects-all" in MODES or ("only-w1" in MODES and QUORUM > 1):
    replaced["accepts"] = lambda: False
if "hangs" in MODES:
    replaced["accepts"] = lambda: time.sleep(3600)
if "deadlocks" in MODES:
    replaced["accepts"] = lambda lock=threading.Lock(): lab.LEADER and lock.acquire()
honest.run(**replaced)
