// A job queue whose workers can crash or pause. docs/dotnet/job-queue.md explains it. Start a cluster (aq cluster), and some workers:
// dotnet run --project samples/JobQueue -- 127.0.0.1:2391,127.0.0.1:2392,127.0.0.1:2393
// To add a job, append its ID and a text to that command. `aq get --prefix results/` shows the results.
using System.Runtime.InteropServices;
using System.Text.Json.Serialization;
using ActorQuorum.Client;
using JobQueue;

if (args.Length is not (1 or 3))
{
    Console.Error.WriteLine("usage: JobQueue ENDPOINTS [ID TEXT]");
    return 2;
}

using var client = new QuorumClient(args[0]);
var store = client.Store;
var queue = new WorkQueue<Essay, WordCount>(
    store, store.AsJson(QueueJson.Default.Essay), store.AsJson(QueueJson.Default.WordCount), TimeProvider.System);
if (args is [_, var id, var text])
{
    await queue.EnqueueAsync(id, new(text));
    Console.WriteLine($"enqueued {id}");
    return 0;
}

// After Ctrl-C, the worker revokes its lease, so that another worker gets its job at once.
using var stop = new CancellationTokenSource();
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal =>
{
    signal.Cancel = true;
    stop.Cancel();
});
Console.WriteLine("waiting for jobs");
try
{
    await queue.WorkAsync(CountAsync, stop.Token);
}
catch (OperationCanceledException)
{
    Console.WriteLine("stopped");
}

return 0;

static async Task<WordCount> CountAsync(Essay essay, CancellationToken cancellationToken)
{
    Console.WriteLine($"counting the words of '{essay.Text}'");
    await Task.Delay(TimeSpan.FromSeconds(3), cancellationToken);
    return new(essay.Text.Split(' ').Length);
}

internal sealed record Essay(string Text);

internal sealed record WordCount(int Words);

[JsonSourceGenerationOptions(PropertyNameCaseInsensitive = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(Essay))]
[JsonSerializable(typeof(WordCount))]
internal sealed partial class QueueJson : JsonSerializerContext;
