using ActorQuorum.Cli.Keys;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Output;

/// <summary>Prints the events of <c>aq watch</c> in the chosen output format as they arrive.</summary>
internal sealed class WatchOutput(OutputFormat format, Keyspace keys)
{
    public void Print(WatchResponse response)
    {
        if (format == OutputFormat.Json)
        {
            EtcdJson.Print(keys, json => json.WriteFields(response));
            return;
        }

        using var lines = new PlainLines(keys);
        foreach (var change in response.Events)
        {
            if (format == OutputFormat.Simple) lines.Write(change);
            else lines.Line(Row(change));
        }
    }

    private string Row(Event change)
    {
        var text = $"{change.Kv.ModRevision,8}  {GetTypeName(change),-6}  {PairTable.Text(keys.ToDisplayKey(change.Kv.Key))}";
        if (change.Type == Event.Types.EventType.Put) text += $" = {PairTable.Text(change.Kv.Value)}";
        return change.PrevKv is null ? text : $"{text}  (was {PairTable.Text(change.PrevKv.Value)})";
    }

    private static string GetTypeName(Event change) => change.Type == Event.Types.EventType.Put ? "put" : "delete";
}
