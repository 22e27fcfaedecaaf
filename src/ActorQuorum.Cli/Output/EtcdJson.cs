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
            WriteObject("kv", change.Kv, WriteFields);
            WriteObject("prev_kv", change.PrevKv, WriteFields);
        });
        json.WriteNumber("CompactRevision", result.CompactRevision);
        json.WriteBoolean("Canceled", result.Canceled);
        json.WriteBoolean("Created", result.Created);
    }

    public void WriteFields(PutResponse result)
    {
        WriteHeader(result.Header);
        WriteObject("prev_kv", result.PrevKv, WriteFields);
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
        WriteObjects("responses", result.Responses, response => WriteObject("Response", response, WriteResponse));
    }

    private void WriteResponse(ResponseOp response)
    {
        WriteObject("response_range", response.ResponseRange, WriteFields);
        WriteObject("response_put", response.ResponsePut, WriteFields);
        WriteObject("response_delete_range", response.ResponseDeleteRange, WriteFields);
        WriteObject("response_txn", response.ResponseTxn, WriteFields);
    }

    private void WriteObjects<T>(string name, IEnumerable<T> items, Action<T> writeFields)
    {
        json.WriteStartArray(name);
        foreach (var item in items) json.WriteObject(() => writeFields(item));
        json.WriteEndArray();
    }

    /// <summary>Writes a nested object, unless <paramref name="message"/> is null.</summary>
    private void WriteObject<T>(string name, T? message, Action<T> writeFields) where T : class
    {
        if (message is null) return;
        json.WritePropertyName(name);
        json.WriteObject(() => writeFields(message));
    }

    public void WriteHeader(ResponseHeader? header, string name = "header") => WriteObject(name, header, WriteFields);

    private void WriteFields(ResponseHeader header)
    {
        WriteNumber("cluster_id", header.ClusterId);
        WriteNumber("member_id", header.MemberId);
        WriteNumber("revision", header.Revision);
        WriteNumber("raft_term", header.RaftTerm);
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

    // A decimal holds every long and every ulong exactly.
    private void WriteNumber(string name, decimal value)
    {
        if (value != 0) json.WriteNumber(name, value);
    }

    private void WriteBytes(string name, ByteString value)
    {
        if (value.Length > 0) json.WriteBase64String(name, value.Span);
    }
}
