using System.Diagnostics;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Server.Metrics;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Metrics;

public sealed class ServerInstrumentsTests
{
    [Fact]
    public void Counting_a_call_allocates_nothing()
    {
        var scope = new object();
        using var reader = new MetricReader(scope);
        using var instruments = new ServerInstruments(scope, "n1", new MemoryBudget(1));
        for (var i = 0; i < 1000; i++) Count();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 1000; i++) Count();
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);

        void Count()
        {
            instruments.RecordCall(ServerInstruments.Grpc, ServerRig.Put, StatusCode.OK, Stopwatch.GetTimestamp());
            instruments.RecordCall(ServerInstruments.Json, null, StatusCode.Unimplemented, Stopwatch.GetTimestamp());
        }
    }
}
