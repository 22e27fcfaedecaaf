"""Watches with OpenStack's client, which parses each HTTP chunk as one response."""
import os
import queue

from etcd3gw.client import Etcd3Client
from etcd3gw.watch import Watcher

SIZES = [1, 3000, 20_000, 300_000, 1_400_000] + [10] * 300
host, port = os.environ["ENDPOINT"].split(":")
client = Etcd3Client(host=host, port=int(port), api_path="/v3/")
client.session.trust_env = False


def watch(**options):
    events = queue.Queue()
    return events, Watcher(client, "gw/", events.put, range_end="gw0", **options)


def check(events, has_previous):
    puts = [(None, f"gw/{number}".encode(), size, False) for number, size in enumerate(SIZES)]
    deletes = [("DELETE", key, 0, has_previous) for key in sorted(put[1] for put in puts)]
    for expected in puts + deletes:
        event = events.get(timeout=60)
        assert (event.get("type"), event["kv"]["key"], len(event["kv"].get("value", "")), "prev_kv" in event) == expected, expected


first = int(client.status()["header"]["revision"]) + 1
live, live_watcher = watch()
for number, size in enumerate(SIZES):
    client.put(f"gw/{number}", "x" * size)
client.delete_prefix("gw/")
old, old_watcher = watch(start_revision=first, prev_kv=True)
try:
    check(live, has_previous=False)
    check(old, has_previous=True)
finally:
    live_watcher.stop()
    old_watcher.stop()
