using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>Stores appends, deletes and compactions of a journal, in a snapshot and in the log after it.</summary>
internal static class JournalScenario
{
    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        await workspace.RunAsync("put", "app/counter", "1", "--endpoints", Ports.Client(1));
        await AppendAsync(1);
        await workspace.RunAsync("snapshot", "save", "unused.snap", "--endpoints", Ports.Client(1));
        await AppendAsync(2);

        // Deletes the first event of "a" with its two entries. The record begins with its epoch.
        byte[] key = [.. "akka-persistence/j/e"u8, 1, .. "a"u8, .. new byte[7], 1];
        var epoch = Gateway.Bytes((await workspace[1].CallAsync("kv/range", new { key }))["kvs"]![0]!["value"])[1..5];
        await SendAsync("DeleteEvents", [1, 1, .. "j"u8, 2, 1, .. "a"u8, 0, .. epoch, 3, 1, 2, 1, .. "t"u8, .. epoch, 3, 1], revision: 5);

        // Stores two events of "c" in one record, and deletes the first.
        byte[] pair = [1, 0, 0, 2, 1, 9, 1, 0, 0, 4, 0, 0, 2, .. "hi"u8, 1, 0, 0, 2, .. "ho"u8];
        byte[] append = [1, .. new byte[16], 1, .. "j"u8, 0, 1, 2, 1, .. "c"u8, 0, 2, 0, (byte)pair.Length, .. pair];
        await SendAsync("Append", append, revision: 6);
        await SendAsync("TrimEvents", [1, 1, .. "j"u8, 2, 1, .. "c"u8, 2, 1], revision: 7);

        // A strict append stores the first events of "d", and refuses those of "e", whose writer is ahead.
        byte[] events = [2, 0, (byte)pair.Length, .. pair];
        byte[] strict = [1, .. new byte[16], 1, .. "j"u8, 4, 2, 2, 1, .. "d"u8, 0, .. events, 2, 1, .. "e"u8, 1, .. events];
        await SendAsync("Append", strict, revision: 8);
        var expected = await Transcript.RecordAsync(workspace[1], ["cluster", "history"]);
        await workspace.StopAsync(1);
        examples.Add("journal", expected, workspace.Root, "n1.conf", "data");

        // Adds the event "hi" with the tag "t" to the ids "a" and "b" in the journal "j".
        Task AppendAsync(byte number)
        {
            byte[] record = [1, 0, 0, 1, number, 9, 1, 0, 0, 4, 0, 1, 1, .. "t"u8, 2, .. "hi"u8];
            byte[] rest = [(byte)(number - 1), number, 1, 2, 1, .. "t"u8, (byte)record.Length, .. record];
            byte[] batch = [1, .. new byte[16], 1, .. "j"u8, 0, 2, 2, 1, .. "a"u8, .. rest, 2, 1, .. "b"u8, .. rest];
            return SendAsync("Append", batch, revision: 2 + number);
        }

        // Also waits for the compaction.
        async Task SendAsync(string method, byte[] batch, int revision)
        {
            await CallAsync(method, batch);
            while ((await History.ReadAsync(workspace[1]))[1] != $"oldest readable revision {revision}") await Task.Delay(1000);
        }
    }

    /// <summary>Sends a short command of a journal to the first node.</summary>
    public static async Task CallAsync(string method, byte[] batch)
    {
        using var http = new HttpClient { DefaultRequestVersion = new(2, 0), DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };
        using var call = new ByteArrayContent([0, 0, 0, 0, (byte)(batch.Length + 2), 0x0a, (byte)batch.Length, .. batch]);
        call.Headers.ContentType = new("application/grpc");
        using var answer = await http.PostAsync($"http://{Ports.Client(1)}/actorquorum.v1.Writes/{method}", call);
        if (answer.TrailingHeaders.GetValues("grpc-status").Single() != "0") throw new InvalidOperationException($"{method} failed.");
    }
}
