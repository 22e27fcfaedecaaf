using System.Text;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints plain lines like etcdctl. Keys and values are printed as raw bytes, because they need not be text.</summary>
internal sealed class PlainLines(Keyspace keys) : IDisposable
{
    private readonly BufferedStream _output = new(Console.OpenStandardOutput());

    public void Write(PutResponse result)
    {
        Line("OK");
        if (result.PrevKv is { } previous) Pair(previous);
    }

    public void Write(RangeResponse result, bool isValueOnly)
    {
        foreach (var pair in result.Kvs)
        {
            if (isValueOnly) Line(pair.Value.Span);
            else Pair(pair);
        }
    }

    public void Write(DeleteRangeResponse result)
    {
        Line($"{result.Deleted}");
        foreach (var pair in result.PrevKvs) Pair(pair);
    }

    public void Write(TxnResponse result)
    {
        Line(result.Succeeded ? "SUCCESS" : "FAILURE");
        foreach (var response in result.Responses)
        {
            Line("");
            if (response.ResponseRange is { } range) Write(range, isValueOnly: false);
            if (response.ResponsePut is { } put) Write(put);
            if (response.ResponseDeleteRange is { } delete) Write(delete);
            if (response.ResponseTxn is { } txn) Write(txn);
        }
    }

    public void Write(Event change)
    {
        Line(change.Type == Event.Types.EventType.Put ? "PUT" : "DELETE");
        if (change.PrevKv is { } previous) Pair(previous);
        Pair(change.Kv);
    }

    public void Line(string text) => Line(Encoding.UTF8.GetBytes(text));

    public void Dispose() => _output.Dispose();

    private void Pair(KeyValue pair)
    {
        Line(keys.ToDisplayKey(pair.Key).Span);
        Line(pair.Value.Span);
    }

    private void Line(ReadOnlySpan<byte> bytes)
    {
        _output.Write(bytes);
        _output.WriteByte((byte)'\n');
    }
}
