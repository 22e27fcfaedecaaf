using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using ActorQuorum.Client;
using ActorQuorum.Copies;
using ActorQuorum.Locks;
using ActorQuorum.Stores;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>
/// Runs alone, because a listener adds a step to the requests of all clients in the process, including those of another test's simulation.
/// </summary>
[Collection(nameof(TelemetryTests))]
[CollectionDefinition(nameof(TelemetryTests), DisableParallelization = true)]
public sealed class TelemetryTests : IDisposable
{
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ConcurrentQueue<Dictionary<string, object?>> _durations = new();
    private readonly ActivityListener _tracing;
    private readonly MeterListener _metering = new();

    public TelemetryTests()
    {
        _tracing = new()
        {
            ShouldListenTo = source => source.Name == QuorumClient.TelemetryName,
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = _spans.Enqueue,
        };
        ActivitySource.AddActivityListener(_tracing);
        _metering.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument is { Name: "db.client.operation.duration", Unit: "s", Meter.Name: QuorumClient.TelemetryName })
                listener.EnableMeasurementEvents(instrument);
        };
        _metering.SetMeasurementEventCallback<double>((_, _, tags, _) => _durations.Enqueue(new(tags.ToArray())));
        _metering.Start();
    }

    public void Dispose()
    {
        _tracing.Dispose();
        _metering.Dispose();
    }

    [Fact]
    public async Task A_request_has_a_span_and_a_duration_without_its_key()
    {
        await using var served = await ServedNode.StartAsync();
        var (store, port) = (served.Connect().Store, IPEndPoint.Parse(served.Address).Port);
        using var caller = new Activity("caller").Start();

        await store.PutAsync("private", "private").InTime();
        await Should.ThrowAsync<QuorumException>(store.PutAsync("private", "", lease: 7));

        var spans = _spans.Where(span => span.TraceId == caller.TraceId).ToList();
        spans.Select(span => (span.DisplayName, span.Kind, span.Status))
            .ShouldBe([("Put", ActivityKind.Client, ActivityStatusCode.Unset), ("Put", ActivityKind.Client, ActivityStatusCode.Error)]);
        Dictionary<string, object?> expected = new()
        {
            ["db.system.name"] = "actorquorum", ["db.operation.name"] = "Put", ["server.address"] = "127.0.0.1", ["server.port"] = port,
        };
        spans[0].TagObjects.ShouldBe(expected, ignoreOrder: true);
        spans[1].GetTagItem("error.type").ShouldBe("NotFound");
        _durations.First(tags => Equals(tags["server.port"], port)).ShouldBe(expected, ignoreOrder: true);
    }

    [Fact]
    public async Task Background_work_joins_no_callers_trace()
    {
        await using var served = await ServedNode.StartAsync();
        var (store, port, time) = (served.Connect().Store, IPEndPoint.Parse(served.Address).Port, new ManualTime());
        await using var locks = new QuorumLocks(store, new() { TimeToLive = TimeSpan.FromHours(1), Time = time });
        using var caller = new Activity("caller").Start();
        await using var held = await locks.AcquireAsync("lock").InTime();
        await using var copy = new LocalCopy(store, StoreRange.All);
        caller.Stop();

        time.Advance(TimeSpan.FromSeconds(2));
        await Eventually.ShouldBeAsync(() => Count("LeaseKeepAlive") > 0 && Count("Range") >= 2, "the background work has run");

        _spans.Where(span => span.TraceId == caller.TraceId).Select(span => span.DisplayName).ShouldBe(["LeaseGrant", "Txn"]);

        int Count(string operation) =>
            _durations.Count(tags => Equals(tags["server.port"], port) && Equals(tags["db.operation.name"], operation));
    }
}
