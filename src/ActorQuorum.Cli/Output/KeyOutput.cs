using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// Prints the responses of <c>aq put</c>, <c>get</c>, <c>del</c>, <c>txn</c> and <c>compact</c> in the chosen output format.
/// </summary>
internal sealed class KeyOutput(OutputFormat format, Keyspace keys)
{
    public void Print(PutResponse result) => PrintInFormat(
        json => json.WriteFields(result),
        () => PairTable.Print([result.PrevKv], keys, $"written at revision {result.Header.Revision}"),
        lines => lines.Write(result));

    public void Print(RangeResponse result, bool isCount = false, bool isValueOnly = false) => PrintInFormat(
        json => json.WriteFields(result),
        () => PairTable.Print(result.Kvs, keys, Count(result)),
        lines =>
        {
            if (isCount) lines.Line($"{result.Count}");
            else lines.Write(result, isValueOnly);
        });

    public void Print(DeleteRangeResponse result) => PrintInFormat(
        json => json.WriteFields(result),
        () => PairTable.Print(result.PrevKvs, keys, $"{result.Deleted} deleted at revision {result.Header?.Revision ?? 0}"),
        lines => lines.Write(result));

    public void Print(TxnResponse result) => PrintInFormat(
        json => json.WriteFields(result),
        () => PrintTables(result),
        lines => lines.Write(result));

    public void Print(CompactionResponse result, long revision) => PrintInFormat(
        json => json.WriteHeader(result.Header),
        () => Console.WriteLine($"compacted revision {revision}"),
        lines => lines.Line($"compacted revision {revision}"));

    private static string Count(RangeResponse result) =>
        $"{result.Kvs.Count} of {result.Count} {(result.Count == 1 ? "key" : "keys")} at revision {result.Header?.Revision ?? 0}";

    private void PrintTables(TxnResponse result)
    {
        Console.WriteLine($"{(result.Succeeded ? "SUCCESS" : "FAILURE")} at revision {result.Header.Revision}");
        foreach (var response in result.Responses)
        {
            if (response.ResponseRange is { } range) Print(range);
            if (response.ResponsePut is { } put) PairTable.Print([put.PrevKv], keys, "written");
            if (response.ResponseDeleteRange is { } delete) Print(delete);
            if (response.ResponseTxn is { } txn) PrintTables(txn);
        }
    }

    private void PrintInFormat(Action<EtcdJson> writeJson, Action printTable, Action<PlainLines> writeLines)
    {
        switch (format)
        {
            case OutputFormat.Json:
                EtcdJson.Print(keys, writeJson);
                break;
            case OutputFormat.Table:
                printTable();
                break;
            default:
                using (var lines = new PlainLines(keys)) writeLines(lines);
                break;
        }
    }
}
