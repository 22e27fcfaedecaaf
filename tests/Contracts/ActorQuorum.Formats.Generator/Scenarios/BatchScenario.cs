using System.Text;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Stores batches of puts. Its snapshot has write sessions that were last used in the same entry.</summary>
internal static class BatchScenario
{
    private const int Clients = 24;

    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        var node = workspace[1];
        await workspace.RunAsync("put", "app/counter", "1", "--endpoints", Ports.Client(1));
        for (byte write = 0; write < 8; write++) await WriteAsync(write);
        await workspace.RunAsync("snapshot", "save", "unused.snap", "--endpoints", Ports.Client(1));

        // The first of these is a retry.
        for (byte write = 7; write < 12; write++) await WriteAsync(write);
        var expected = await Transcript.RecordAsync(node, ["cluster", "history"]);
        await workspace.StopAsync(1);
        examples.Add("batches", expected, workspace.Root, "n1.conf", "data");

        async Task WriteAsync(byte write)
        {
            List<Task> puts = [];
            for (byte session = 1; session <= Clients; session++)
            {
                // The session, the write's number, and since index 1.
                var number = new byte[28];
                (number[0], number[8], number[16]) = (session, write, 1);
                node.Header = ("actorquorum-write-bin", Convert.ToBase64String(number));
                puts.Add(node.CallAsync("kv/put", new { key = Encoding.UTF8.GetBytes($"client/{session % 5}"), value = new[] { write } }));
            }

            node.Header = null;
            await Task.WhenAll(puts);
        }
    }
}
