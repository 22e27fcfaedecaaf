"""Exercises the whole python3-etcd3 API, and prints what a user sees, without ids that differ from server to server.

To try it by hand: ENDPOINT=127.0.0.1:2379 python3 python3-etcd3.py
"""
import io
import os
import threading

import etcd3
import grpc
from etcd3 import exceptions

host, port = os.environ["ENDPOINT"].rsplit(":", 1)
client = etcd3.client(host=host, port=int(port), timeout=30)


def failure(call, *arguments, **options):
    try:
        return call(*arguments, **options)
    except grpc.RpcError as error:
        return error.code().name + ": " + error.details()
    except exceptions.Etcd3Exception as error:
        return type(error).__name__


print("keys")
client.put("p/a", "1")
client.put("p/b", "2")
print(client.get("p/a")[0], client.get("p/none"))
print(client.put("p/a", "3", prev_kv=True).prev_kv.value)
print([(value, meta.key, meta.version) for value, meta in client.get_prefix("p/", sort_order="descend", sort_target="value")])
print([value for value, _ in client.get_range("p/a", "p/b")])
print(client.put_if_not_exists("p/a", "x"), client.put_if_not_exists("p/c", "x"))
print(client.replace("p/a", "3", "4"), client.replace("p/a", "3", "5"))
print(client.delete("p/a"), client.delete("p/a"), client.delete_prefix("p/").deleted)

print("transactions")
transactions = client.transactions
for _ in range(2):
    print(client.transaction(
        compare=[transactions.version("p/t") == 0, transactions.create("p/t") == 0],
        success=[transactions.put("p/t", "1"), transactions.get("p/t")],
        failure=[transactions.txn([transactions.value("p/t") == "1"], [transactions.delete("p/t")], [])])[0])
print(client.get("p/t"))

print("leases")
lease = client.lease(600)
client.put("p/lease", "1", lease=lease)
print(lease.granted_ttl, lease.remaining_ttl > 500, list(lease.keys), [answer.TTL for answer in lease.refresh()])
lease.revoke()
print(client.get("p/lease"), [answer.TTL for answer in lease.refresh()], client.get_lease_info(lease.id).TTL)
print(client.lease(600, lease_id=77).id, failure(client.lease, 600, lease_id=77), failure(client.revoke_lease, 78))
client.revoke_lease(77)

print("watches")
revision = client.put("p/w/a", "1").header.revision
client.put("p/w/b", "1")
client.put("p/w/a", "2")
client.delete("p/w/a")
events, cancel = client.watch_prefix("p/w/", start_revision=revision, prev_kv=True)
for _ in range(4):
    event = next(events)
    print(type(event).__name__, event.key, event.value, event.prev_value)
client.put("p/w/b", "live")
print(next(events).value)
cancel()
print(list(events))
seen = []
done = threading.Event()
watch = client.add_watch_callback("p/w/b", lambda response: (seen.extend(response.events), done.set()), filters=None)
client.delete("p/w/b")
print(done.wait(30), type(seen[0]).__name__)
client.cancel_watch(watch)
print(failure(client.watch_once, "p/w/none", timeout=1))
client.compact(revision + 2)
events, cancel = client.watch("p/w/a", start_revision=revision)
print(failure(next, events))

print("locks")
with client.lock("p", ttl=60) as lock:
    # Lock contention cannot be tested: acquire() fails with a TypeError in Debian's tenacity 8.
    print(lock.is_acquired(), client.get("/locks/p")[0] == lock.uuid, [answer.TTL for answer in lock.refresh()])
print(lock.is_acquired())

print("maintenance")
status = client.status()
members = list(client.members)
print(status.leader.id in [member.id for member in members], status.db_size > 0, status.raft_index > 0, status.raft_term > 0)
print(all(member.name and member.peer_urls and member.client_urls for member in members))
print(client.hash() > 0, client.defragment())

# Retry, because an ActorQuorum node with enough space clears the alarm within a second, possibly between these calls.
for _ in range(10):
    alarms = [alarm.alarm_type for alarm in client.create_alarm()], len(list(client.list_alarms())), failure(client.put, "p/full", "1")
    if alarms[1] and isinstance(alarms[2], str):
        break
print(*alarms)
client.disarm_alarm()
print(list(client.list_alarms()), client.put("p/full", "1").header.revision > revision)
backup = io.BytesIO()
client.snapshot(backup)
print(len(backup.getvalue()) > 0)
print(failure(client.remove_member, 1))

# etcd 3.4 answers a change of members before its Raft counts it as applied, and drops the next change until then. A write waits for that.
client.put("p/between", "1")
print(failure(client.update_member, 1, ["http://127.0.0.1:1"]))
client.close()
