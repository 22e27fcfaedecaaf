using Akka;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>A stream whose elements a test requests one at a time.</summary>
internal sealed class RunningQuery<T>
{
    private readonly UniqueKillSwitch _switch;
    private readonly ISinkQueue<T> _queue;

    public RunningQuery(Source<T, NotUsed> source, IMaterializer materializer) => (_switch, _queue) = source
        .ViaMaterialized(KillSwitches.Single<T>(), Keep.Right)
        .ToMaterialized(Sink.Queue<T>().WithAttributes(Attributes.CreateInputBuffer(1, 1)), Keep.Both)
        .Run(materializer);

    public async Task<T> NextAsync() => (await _queue.PullAsync().InTime()).Value;

    /// <summary>Reads until the stream completes.</summary>
    public async Task<List<T>> RestAsync()
    {
        List<T> rest = [];
        while (await _queue.PullAsync().InTime() is { HasValue: true } next) rest.Add(next.Value);
        return rest;
    }

    public void Cancel() => _switch.Shutdown();
}
