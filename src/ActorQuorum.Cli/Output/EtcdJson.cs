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
    /// <summary>Prints one JSON object, with the fields that <paramref name="writeFields"/> writes.</summary>
    public static void Print(Keyspace keys, Action<EtcdJson> writeFields) =>
        JsonOutput.Print(json => json.WriteObject(() => writeFields(new(json, keys))));

    /// <summary>Uses the field names of etcd's Go client instead of those of the API, as <c>etcdctl watch</c> does.</summary>
    public void WriteFields(WatchResponse result)
    {
        WriteHeader(result.Header, "Header");
        WriteObjects("Events", result.Events, change =>
        {
            WriteNumber("type", (long)change.Type);
            WriteObject("kv", () => WriteFields(change.Kv));
            if (change.PrevKv is { } previous) WriteObject("prev_kv", () => WriteFields(previous));
        });
        json.WriteNumber("CompactRevision", result.CompactRevision);
        json.WriteBoolean("Canceled", result.Canceled);
        json.WriteBoolean("Created", result.Created);
    }

    public void WriteFields(PutResponse result)
    {
        WriteHeader(result.Header);
        if (result.PrevKv is { } previous)
            WriteObject("prev_kv", () => WriteFields(previous));
    }

    public void WriteFields(RangeResponse result)
    {
        WriteHeader(result.Header);
        WritePairs("kvs", result.Kvs);
        if (result.More) json.WriteBoolean("more", true);
        WriteNumber("count", result.Count);
    }

    public void WriteFields(DeleteRangeResponse result)
    {
        WriteHeader(result.Header);
        WriteNumber("deleted", result.Deleted);
        WritePairs("prev_kvs", result.PrevKvs);
    }

    public void WriteFields(TxnResponse result)
    {
        WriteHeader(result.Header);
        if (result.Succeeded) json.WriteBoolean("succeeded", true);
        if (result.Responses.Count == 0) return;
        WriteObjects("responses", result.Responses, response => WriteObject("Response", () => WriteResponse(response)));
    }

    private void WriteResponse(ResponseOp response)
    {
        if (response.ResponseRange is { } range) WriteObject("response_range", () => WriteFields(range));
        if (response.ResponsePut is { } put) WriteObject("response_put", () => WriteFields(put));
        if (response.ResponseDeleteRange is { } delete) WriteObject("response_delete_range", () => WriteFields(delete));
        if (response.ResponseTxn is { } txn) WriteObject("response_txn", () => WriteFields(txn));
    }

    private void WriteObjects<T>(string name, IEnumerable<T> items, Action<T> writeFields)
    {
        json.WriteStartArray(name);
        foreach (var item in items) json.WriteObject(() => writeFields(item));
        json.WriteEndArray();
    }

    private void WriteObject(string name, Action members)
    {
        json.WritePropertyName(name);
        json.WriteObject(members);
    }

    public void WriteHeader(ResponseHeader? header, string name = "header")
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
        if (pairs.Count > 0) WriteObjects(name, pairs, WriteFields);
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
