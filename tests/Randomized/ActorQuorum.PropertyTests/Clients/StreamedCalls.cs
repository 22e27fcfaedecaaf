using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Streamed;
using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Tests.Clients;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using Grpc.Core;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Small calls share one gRPC stream. Each must keep the guarantees of a unary call: its write number, its idempotency key and its cluster.
/// </summary>
internal sealed class StreamedCalls(Random random, SessionFixture client)
{
    private static readonly Method<ByteString, ByteString> s_method = EtcdMethods.Encoded("KV", "Put");

    private bool _hasSession;

    [PropertyTest("streamed-calls", seeds: 4)]
    public static void A_call_on_a_shared_stream_has_the_guarantees_of_a_unary_call(ulong seed) =>
        SessionFixture.Simulate(seed, async program =>
        {
            for (var round = 0; round < 10; round++)
            {
                using var client = new SessionFixture(program.Random, addresses: 1);
                var test = new StreamedCalls(program.Random, client);
                var read = SessionFixture.CreateRules(RetryMode.Idempotent);
                await client.RequireServiceAsync(RetryMode.Idempotent, 0.1);
                await Task.WhenAll(test.CallAsync(read), test.CallAsync(read));
                for (var step = 0; step < 20; step++) await test.StepAsync();
            }
        });

    private Task<ByteString> CallAsync(CallRules rules)
    {
        var kind = rules.RetryMode == RetryMode.Deduplicated ? CommandKind.Put : CommandKind.Range;
        var request = new RangeRequest { Key = ByteString.CopyFromUtf8("key") }.ToByteString();
        return client.Session.Runner.CallAsync(new RawCall(kind, s_method, request), rules, default);
    }

    private async Task StepAsync()
    {
        await PassAsync(0.3);
        var isWrite = random.OneIn(2);
        var isSlow = random.OneIn(6);
        var meetsStranger = random.OneIn(6);
        byte[]? key = isWrite && random.OneIn(4) ? [1] : null;
        var hasStream = client.Session.Endpoints[0].SmallCalls.HasStream;
        List<FakeCall> attempts = [];
        client.Cluster.Script = async call =>
        {
            attempts.Add(call);
            if (isSlow) await PassAsync(0.15);
            return meetsStranger && attempts.Count == 1 ? new FakeClusterState(7).Answer : client.Cluster.Apply(call);
        };

        var rules = SessionFixture.CreateRules(isWrite ? RetryMode.Deduplicated : RetryMode.Idempotent) with { IdempotencyKey = key };
        Check.Equal(client.Cluster.Answer, await CallAsync(rules));
        Check.Equal(meetsStranger ? 2 : 1, attempts.Count);
        Check.Equal(hasStream && key is null && (_hasSession || !isWrite), attempts[0].Method == FakeCallStream.Method);
        Check.Equal(key, attempts[0].Headers.GetValueBytes(WriteEnvelope.BinaryKeyHeader));
        var numbers = attempts.ConvertAll(attempt => attempt.Headers.GetValueBytes(WriteEnvelope.NumberHeader));
        Check.Equal(numbers[0], numbers[^1]);
        Check.Equal(isWrite, client.Cluster.LastNumber is not null);
        Check.Equal(client.Cluster.LastNumber?.Number, client.Cluster.LastNumber?.Floor);
        _hasSession |= isWrite;
    }
}
