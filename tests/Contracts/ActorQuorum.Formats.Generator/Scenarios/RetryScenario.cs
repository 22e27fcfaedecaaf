using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Stores write sessions and idempotency keys in a snapshot, and the retries of their writes in the log after it.</summary>
internal static class RetryScenario
{
    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        var node = workspace[1];
        await WriteAsync();
        await workspace.RunAsync("put", "app/counter", "1", "--endpoints", Ports.Client(1));
        await workspace.RunAsync("snapshot", "save", "unused.snap", "--endpoints", Ports.Client(1));

        // A release that misreads the snapshot applies these again, which changes the history.
        await WriteAsync();
        var before = await GetIndexAsync();
        while (await GetIndexAsync() == before) await Task.Delay(TimeSpan.FromSeconds(1));
        var expected = await Transcript.RecordAsync(node, ["cluster", "history"]);
        await workspace.StopAsync(1);
        examples.Add("retries", expected, workspace.Root, "n1.conf", "data");

        async Task WriteAsync()
        {
            // Session 7, write 0, since index 1.
            var number = new byte[28];
            (number[0], number[16]) = (7, 1);
            foreach (var header in new[] { ("idempotency-key", "order-17"), ("actorquorum-write-bin", Convert.ToBase64String(number)) })
            {
                node.Header = header;
                await node.CallAsync("kv/put", new { key = "once"u8.ToArray(), value = "1"u8.ToArray(), prev_kv = true });
            }

            node.Header = null;
        }

        // The leader seals the sessions once a minute.
        async Task<long> GetIndexAsync() => Gateway.Number((await node.CallAsync("maintenance/status"))["raftAppliedIndex"]);
    }
}
