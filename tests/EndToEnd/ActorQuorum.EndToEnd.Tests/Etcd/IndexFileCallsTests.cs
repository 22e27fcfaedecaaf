using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>Compares all answers and events of a real etcd with those of a node that has tiny index files, and is often killed.</summary>
public sealed class IndexFileCallsTests(ITestOutputHelper output)
{
    private const int Keys = 900;
    private const int Lives = 4;
    private const int CallsPerLife = 300;

    private const string TinyFiles =
        "actorquorum { storage { index-memory = 64KiB, segment-size = 64KiB, cache-size = 64KiB }, snapshot.entries = 150 }";

    private int _calls;
    private int _events;

    public static TheoryData<int> Seeds => MoveSeeds.All;

    [SkippableTheory]
    [Trait("Length", "medium")]
    [MemberData(nameof(Seeds))]
    public async Task Answers_and_events_match_etcd_across_merges_and_restarts(int seed)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        await using var pair = new EtcdPair(TinyFiles);
        await pair.InitializeAsync();
        var (random, calls) = (new Random(seed), new RandomCalls(seed, Keys) { HasLeasesAndLargeValues = true });
        var compacted = 0L;

        for (var life = 0; life < Lives; life++)
        {
            if (life > 0) await pair.RestartAsync();
            using var live = new WatchPair(pair);
            await live.CreateAsync(new() { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) });
            await live.CompareAsync(1);

            for (var number = 0; number < CallsPerLife; number++, _calls++)
            {
                var call = random.Next(100) < 5 ? calls.Fill() : calls.Next(pair.Revision);

                // A compaction ends a watch that is behind, and that depends on timing.
                if (call.Request is CompactionRequest) await CatchUpAsync(pair, live, RandomCalls.ToKey(0));
                var answer = await pair.CompareAsync(call);
                if (call.Request is CompactionRequest done && answer.Code == 0) compacted = Math.Max(compacted, done.Revision);
                if (random.Next(100) < 2) await WatchThePastAsync(pair, random, compacted);
            }

            await CatchUpAsync(pair, live, RandomCalls.ToKey(0));
        }

        Directory.EnumerateFiles(pair.Node.DataDirectory, "*.idx", SearchOption.AllDirectories).ShouldNotBeEmpty();
        output.WriteLine($"compared: {_calls} answers, {_events} events");
    }

    private async Task WatchThePastAsync(EtcdPair pair, Random random, long compacted)
    {
        var first = random.Next(Keys - 1);
        using var past = new WatchPair(pair);
        await past.CreateAsync(new()
        {
            Key = RandomCalls.ToKey(first),
            RangeEnd = random.Next(3) == 0 ? ByteString.Empty : RandomCalls.ToKey(random.Next(first + 1, Keys)),
            StartRevision = random.NextInt64(compacted, pair.Revision + 1) + 1,
            PrevKv = random.Next(2) == 0,
        });
        await past.CompareAsync(1);
        await CatchUpAsync(pair, past, RandomCalls.ToKey(first));
    }

    /// <summary>Puts a watched key, so that both streams have a last event to wait for.</summary>
    private async Task CatchUpAsync(EtcdPair pair, WatchPair watch, ByteString key)
    {
        await pair.CompareAsync(new PutRequest { Key = key });
        _events += (await watch.CompareUpToAsync(pair.Revision)).Length;
    }
}
