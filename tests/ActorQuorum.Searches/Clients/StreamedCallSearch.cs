using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Streamed;
using ActorQuorum.Client.Transport;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Tests.Searches;
using Google.Protobuf;
using Grpc.Core;
using static ActorQuorum.Searches.Readers.VirtualTime;

namespace ActorQuorum.Searches.Clients;

/// <summary>A call on a node's stream has the same promises as a call of its own.</summary>
internal sealed class StreamedCallSearch(Random random, PlayedClient client)
{
    private static readonly Method<ByteString, ByteString> s_method = EtcdMethods.Encoded("KV", "Put");

    private bool _hasSession;

    [SearchKind("streamedcalls", seeds: 4)]
    public static void Run(ulong seed) => PlayedClient.Simulate(seed, async program =>
    {
        for (var round = 0; round < 10; round++)
        {
            using var client = new PlayedClient(program.Random, addresses: 1);
            var search = new StreamedCallSearch(program.Random, client);
            var read = PlayedClient.CreateRules(Repetition.Harmless);
            await client.RequireServiceAsync(Repetition.Harmless, 0.1);
            await Task.WhenAll(search.CallAsync(read), search.CallAsync(read));
            for (var step = 0; step < 20; step++) await search.StepAsync();
        }
    });

    private Task<ByteString> CallAsync(CallRules rules)
    {
        var kind = rules.Repetition == Repetition.Numbered ? CommandKind.Put : CommandKind.Range;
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
        var hasStream = client.Session.Endpoints[0].Small.HasStream;
        List<PlayedCall> attempts = [];
        client.Cluster.Script = async call =>
        {
            attempts.Add(call);
            if (isSlow) await PassAsync(0.15);
            return meetsStranger && attempts.Count == 1 ? new PlayedCluster(7).Answer : client.Cluster.Apply(call);
        };

        var rules = PlayedClient.CreateRules(isWrite ? Repetition.Numbered : Repetition.Harmless) with { IdempotencyKey = key };
        Assert.Equal(client.Cluster.Answer, await CallAsync(rules));
        Assert.Equal(meetsStranger ? 2 : 1, attempts.Count);
        Assert.Equal(hasStream && key is null && (_hasSession || !isWrite), attempts[0].Method == PlayedStream.Method);
        Assert.Equal(key, attempts[0].Headers.GetValueBytes(WriteEnvelope.BinaryKeyHeader));
        var numbers = attempts.ConvertAll(attempt => attempt.Headers.GetValueBytes(WriteEnvelope.NumberHeader));
        Assert.Equal(numbers[0], numbers[^1]);
        Assert.Equal(isWrite, client.Cluster.LastNumber is not null);
        Assert.Equal(client.Cluster.LastNumber?.Number, client.Cluster.LastNumber?.Floor);
        _hasSession |= isWrite;
    }
}
