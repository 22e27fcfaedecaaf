using System.Diagnostics;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Server.Grpc;
using ActorQuorum.Server.Metrics;
using Grpc.Core;

namespace ActorQuorum.Server.Tests.Metrics;

public sealed class ServerInstrumentsTests
{
    private static readonly Marshaller<int> s_marshaller = new(
        (sizeBytes, context) => context.SetPayloadLength(sizeBytes), context => context.PayloadLength);

    [Fact]
    public void Counting_a_call_allocates_nothing()
    {
        var scope = new object();
        using var reader = new MetricReader(scope);
        using var instruments = new ServerInstruments(scope, "n1", new MemoryBudget(1));
        var plain = new Method<int, int>(MethodType.Unary, "s", "m", s_marshaller, s_marshaller);
        var tally = new MethodMetrics(plain);
        var method = MeasuredMethod.Create(plain, tally);
        var (request, answer) = (new Request(), new Answer());
        for (var i = 0; i < 1000; i++) Count();
        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 1000; i++) Count();
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBe(0);
        (tally.Started, tally.ReceivedBytes, tally.SentBytes).ShouldBe((2000, 6000, 10000));

        void Count()
        {
            instruments.RecordStart(tally);
            method.ResponseMarshaller.ContextualSerializer(method.RequestMarshaller.ContextualDeserializer(request) + 2, answer);
            instruments.RecordCall(ServerInstruments.Grpc, ServerFixture.Put, StatusCode.OK, Stopwatch.GetTimestamp());
            instruments.RecordCall(ServerInstruments.Json, null, StatusCode.Unimplemented, Stopwatch.GetTimestamp());
        }
    }

    private sealed class Request : DeserializationContext
    {
        public override int PayloadLength => 3;
    }

    private sealed class Answer : SerializationContext;
}
