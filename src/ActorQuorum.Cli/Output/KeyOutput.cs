using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// Prints the responses of <c>aq put</c>, <c>get</c>, <c>del</c>, <c>txn</c> and <c>compact</c> in the chosen output format. Each method
/// returns the command's exit code.
/// </summary>
internal sealed class KeyOutput(OutputFormat format, Keyspace keys)
{
    public int Print(PutResponse result) => format switch
    {
        OutputFormat.Json => JsonOutput.Print(json => new EtcdJson(json, keys).Write(result)),
        OutputFormat.Table => PairTable.Print(PairTable.Pairs([result.PrevKv], keys), $"written at revision {result.Header.Revision}"),
        _ => Plain(lines => lines.Write(result)),
    };

    public int Print(RangeResponse result, bool isCount, bool isValueOnly) => format switch
    {
        OutputFormat.Json => JsonOutput.Print(json => new EtcdJson(json, keys).Write(result)),
        OutputFormat.Table => PairTable.Print(PairTable.Pairs(result.Kvs, keys), Count(result)),
        _ when isCount => Plain(lines => lines.Line($"{result.Count}")),
        _ => Plain(lines => lines.Write(result, isValueOnly)),
    };

    public int Print(DeleteRangeResponse result) => format switch
    {
        OutputFormat.Json => JsonOutput.Print(json => new EtcdJson(json, keys).Write(result)),
        OutputFormat.Table => PairTable.Print(PairTable.Pairs(result.PrevKvs, keys), Deleted(result)),
        _ => Plain(lines => lines.Write(result)),
    };

    public int Print(TxnResponse result) => format switch
    {
        OutputFormat.Json => JsonOutput.Print(json => new EtcdJson(json, keys).Write(result)),
        OutputFormat.Table => PrintTables(result),
        _ => Plain(lines => lines.Write(result)),
    };

    public int Print(CompactionResponse result, long revision) => format switch
    {
        OutputFormat.Json => JsonOutput.Print(json => new EtcdJson(json, keys).Write(result)),
        OutputFormat.Table => PairTable.Print(null, $"compacted revision {revision}"),
        _ => Plain(lines => lines.Line($"compacted revision {revision}")),
    };

    private static string Count(RangeResponse result) =>
        $"{result.Kvs.Count} of {result.Count} {(result.Count == 1 ? "key" : "keys")} at revision {result.Header?.Revision ?? 0}";

    private static string Deleted(DeleteRangeResponse result) => $"{result.Deleted} deleted at revision {result.Header?.Revision ?? 0}";

    private int PrintTables(TxnResponse result)
    {
        PairTable.Print(null, $"{(result.Succeeded ? "SUCCESS" : "FAILURE")} at revision {result.Header.Revision}");
        foreach (var response in result.Responses)
        {
            _ = response.ResponseCase switch
            {
                ResponseOp.ResponseOneofCase.ResponseRange => Print(response.ResponseRange, false, false),
                ResponseOp.ResponseOneofCase.ResponsePut =>
                    PairTable.Print(PairTable.Pairs([response.ResponsePut.PrevKv], keys), "written"),
                ResponseOp.ResponseOneofCase.ResponseDeleteRange => Print(response.ResponseDeleteRange),
                ResponseOp.ResponseOneofCase.ResponseTxn => PrintTables(response.ResponseTxn),
                _ => ExitCode.Ok,
            };
        }

        return ExitCode.Ok;
    }

    private int Plain(Action<PlainLines> write)
    {
        using var lines = new PlainLines(keys);
        write(lines);
        return ExitCode.Ok;
    }
}
