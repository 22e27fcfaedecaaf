// A counter that is replicated to every member. Run this program once for each of n1, n2 and n3:
// dotnet run --project samples/ReplicatedCounter -- config/cluster.conf n1
// To roll out a changed handler, which also accepts "1,000", restart one member after another with v2 as a third argument.
using System.Globalization;
using ActorQuorum;
using ActorQuorum.Configuration;
using ActorQuorum.Processors;

var style = args is [_, _, "v2"] ? NumberStyles.Integer | NumberStyles.AllowThousands : NumberStyles.Integer;
await using var node = await QuorumNode.StartAsync(
    NodeOptionsReader.Load(args[0], args[1]),
    quorum => quorum.AddProcessor("add", (store, payload) =>
    {
        if (!long.TryParse(payload.ToString(), style, CultureInfo.InvariantCulture, out var number))
            throw new ProcessorException($"'{payload}' is not a number");
        var sum = long.Parse(store.Get("sum")?.ToString() ?? "0", CultureInfo.InvariantCulture) + number;
        store.Put("sum", sum.ToString(CultureInfo.InvariantCulture));
        return sum.ToString(CultureInfo.InvariantCulture);
    }));
Console.WriteLine("Type numbers; each is added on every member.");
while (await Console.In.ReadLineAsync() is { Length: > 0 } line)
{
    try
    {
        Console.WriteLine($"the sum is {await node.EnqueueAsync("add", line)}");
    }
    catch (QuorumException e)
    {
        Console.WriteLine($"{e.Error}: {e.Message}");
    }
}
