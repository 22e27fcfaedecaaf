using System.Text.Json;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Google.Protobuf.Collections;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// Prints KV responses like <c>etcdctl -w json</c>: keys and values in base64, and without fields that are zero.
/// </summary>
internal sealed class EtcdJson(Utf8JsonWriter json, Keyspace keys)
{
    public void Write(PutResponse result) => json.WriteObject(() => WriteFields(result));

    public void Write(RangeResponse result) => json.WriteObject(() => WriteFields(result));

    public void Write(DeleteRangeResponse result) => json.WriteObject(() => WriteFields(result));

    public void Write(CompactionResponse result) => json.WriteObject(() => WriteHeader(result.Header));

    /// <summary>Uses the field names of etcd's Go client instead of those of the API, as <c>etcdctl watch</c> does.</summary>
    public void Write(WatchResponse result) => json.WriteObject(() =>
    {
        WriteHeader(result.Header, "Header");
        json.WritePropertyName("Events");
        json.WriteObjects(result.Events, change =>
        {
            WriteNumber("type", (long)change.Type);
            WriteObject("kv", () => WriteFields(change.Kv));
            if (change.PrevKv is { } previous) WriteObject("prev_kv", () => WriteFields(previous));
        });
        json.WriteNumber("CompactRevision", result.CompactRevision);
        json.WriteBoolean("Canceled", result.Canceled);
        json.WriteBoolean("Created", result.Created);
    });

    public void Write(TxnResponse result) => json.WriteObject(() => WriteFields(result));

    private void WriteFields(PutResponse result)
    {
        WriteHeader(result.Header);
        if (result.PrevKv is { } previous)
            WriteObject("prev_kv", () => WriteFields(previous));
    }

    private void WriteFields(RangeResponse result)
    {
        WriteHeader(result.Header);
        WritePairs("kvs", result.Kvs);
        if (result.More) json.WriteBoolean("more", true);
        WriteNumber("count", result.Count);
    }

    private void WriteFields(DeleteRangeResponse result)
    {
        WriteHeader(result.Header);
        WriteNumber("deleted", result.Deleted);
        WritePairs("prev_kvs", result.PrevKvs);
    }

    private void WriteFields(TxnResponse result)
    {
        WriteHeader(result.Header);
        if (result.Succeeded) json.WriteBoolean("succeeded", true);
        if (result.Responses.Count == 0) return;
        json.WritePropertyName("responses");
        json.WriteObjects(result.Responses, response =>
        {
            WriteObject("Response", () => WriteResponse(response));
        });
    }

    private void WriteResponse(ResponseOp response)
    {
        switch (response.ResponseCase)
        {
            case ResponseOp.ResponseOneofCase.ResponseRange:
                WriteObject("response_range", () => WriteFields(response.ResponseRange));
                break;
            case ResponseOp.ResponseOneofCase.ResponsePut: WriteObject("response_put", () => WriteFields(response.ResponsePut)); break;
            case ResponseOp.ResponseOneofCase.ResponseDeleteRange:
                WriteObject("response_delete_range", () => WriteFields(response.ResponseDeleteRange));
                break;
            case ResponseOp.ResponseOneofCase.ResponseTxn: WriteObject("response_txn", () => WriteFields(response.ResponseTxn)); break;
            default: break;
        }
    }

    private void WriteObject(string name, Action members)
    {
        json.WritePropertyName(name);
        json.WriteObject(members);
    }

    private void WriteHeader(ResponseHeader? header, string name = "header")
    {
        if (header is null) return;
        WriteObject(name, () =>
        {
            if (header.ClusterId != 0) json.WriteNumber("cluster_id", header.ClusterId);
            if (header.MemberId != 0) json.WriteNumber("member_id", header.MemberId);
            WriteNumber("revision", header.Revision);
            if (header.RaftTerm != 0) json.WriteNumber("raft_term", header.RaftTerm);
        });
    }

    private void WritePairs(string name, RepeatedField<KeyValue> pairs)
    {
        if (pairs.Count == 0) return;
        json.WritePropertyName(name);
        json.WriteObjects(pairs, WriteFields);
    }

    private void WriteFields(KeyValue pair)
    {
        WriteBytes("key", keys.ToDisplayKey(pair.Key));
        WriteNumber("create_revision", pair.CreateRevision);
        WriteNumber("mod_revision", pair.ModRevision);
        WriteNumber("version", pair.Version);
        WriteBytes("value", pair.Value);
        WriteNumber("lease", pair.Lease);
    }

    private void WriteNumber(string name, long value)
    {
        if (value != 0) json.WriteNumber(name, value);
    }

    private void WriteBytes(string name, ByteString value)
    {
        if (value.Length > 0) json.WriteBase64String(name, value.Span);
    }
}
