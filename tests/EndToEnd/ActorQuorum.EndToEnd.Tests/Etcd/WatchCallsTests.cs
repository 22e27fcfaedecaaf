using ActorQuorum.Etcd;
using Google.Protobuf;
using static ActorQuorum.EndToEnd.Tests.Etcd.KeyValueCall;
using static ActorQuorum.Etcd.WatchCreateRequest.Types;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

public sealed class WatchCallsTests(EtcdPair pair) : IClassFixture<EtcdPair>
{
    [SkippableFact]
    public async Task Live_changes_match_etcd()
    {
        await pair.CompareAsync(Put("w/old", "1"));
        using var watches = new WatchPair(pair);
        await watches.CreateAsync(new() { Key = Bytes("w/a") });
        await watches.CreateAsync(new() { Key = Bytes("w/"), RangeEnd = Bytes("w0"), PrevKv = true });
        await watches.CreateAsync(new() { Key = Bytes("w/"), RangeEnd = Bytes("w0"), Filters = { FilterType.Noput } });
        await watches.CreateAsync(new() { Key = Bytes("w/b"), RangeEnd = ByteString.CopyFrom(0), Filters = { FilterType.Nodelete } });
        (await watches.CompareAsync(4)).ShouldAllBe(line => line.Contains("\"created\": true"));

        await pair.CompareAsync(Put("w/a", "1"));
        await pair.CompareAsync(Put("w/a", "2"));
        await pair.CompareAsync(Do(Put("w/c", "3"), Delete("w/a"), Put("w/b", "4")));
        await pair.CompareAsync(Delete("w/", "w0"));
        await pair.CompareAsync(Put("w/old", "5"));
        await pair.CompareAsync(Delete("nothing"));
        await watches.CompareAsync(3 + 9 + 4 + 3);
    }

    [SkippableFact]
    public async Task Past_changes_match_etcd()
    {
        await pair.CompareAsync(Put("h/a", "1"));
        var first = pair.Revision;
        await pair.CompareAsync(Put("h/a", "2"));
        await pair.CompareAsync(Delete("h/a"));
        await pair.CompareAsync(Put("h/b", "1"));
        await pair.CompareAsync(Put("h/a", "3"));
        using var watches = new WatchPair(pair);
        foreach (var revision in new[] { first, first + 1, first + 4 })
        {
            await watches.CreateAsync(new() { Key = Bytes("h/"), RangeEnd = Bytes("h0"), StartRevision = revision, PrevKv = true });
            await watches.CompareAsync(1 + (int)(first + 5 - revision));
        }

        await watches.CreateAsync(new() { Key = Bytes("h/"), RangeEnd = Bytes("h0"), StartRevision = pair.Revision + 2 });
        await watches.CompareAsync(1);
        await pair.CompareAsync(Put("x", "x"));
        await pair.CompareAsync(Put("h/a", "future"));
        await watches.CompareAsync(4);
    }

    [SkippableFact]
    public async Task Refused_cancelled_and_compacted_watches_match_etcd()
    {
        await pair.CompareAsync(Put("c/a", "1"));
        await pair.CompareAsync(Put("c/a", "2"));
        await pair.CompareAsync(Put("c/a", "3"));
        await pair.CompareAsync(Compact(pair.Revision - 1));
        using var watches = new WatchPair(pair);
        await CreateAndCompareAsync(new() { Key = Bytes("b"), RangeEnd = Bytes("a") });
        await CreateAndCompareAsync(new() { Key = Bytes("b"), RangeEnd = Bytes("b") });
        await CreateAndCompareAsync(new() { Key = Bytes("c/a"), WatchId = 7 });
        await CreateAndCompareAsync(new() { Key = Bytes("c/b"), WatchId = 7 });
        await CreateAndCompareAsync(new() { Key = Bytes("c/a"), WatchId = 1 });
        await CreateAndCompareAsync(new() { Key = Bytes("none") });
        await CreateAndCompareAsync(new() { Key = Bytes("none") });
        await CreateAndCompareAsync(new() { Key = Bytes("c/a"), StartRevision = pair.Revision - 2 }, answers: 2);
        await CreateAndCompareAsync(new() { Key = Bytes("c/a"), StartRevision = pair.Revision - 1 }, answers: 3);
        await watches.CancelAsync(7);
        await watches.CompareAsync(1);
        await watches.CancelAsync(7);
        await watches.CancelAsync(12345);
        await CreateAndCompareAsync(new() { Key = Bytes("c/b"), WatchId = 7 });
        await watches.SendAsync(new());
        await CreateAndCompareAsync(new());

        async Task CreateAndCompareAsync(WatchCreateRequest request, int answers = 1)
        {
            await watches.CreateAsync(request);
            await watches.CompareAsync(answers);
        }
    }

    [SkippableFact]
    public async Task A_progress_request_is_answered_for_all_watches()
    {
        await pair.CompareAsync(Put("p", "1"));
        using var watches = new WatchPair(pair);
        await watches.CreateAsync(new() { Key = Bytes("p") });
        await watches.CompareAsync(1);
        await pair.CompareAsync(Put("other", "1"));
        await watches.SendAsync(new() { ProgressRequest = new() });
        (await watches.CompareAsync(1)).ShouldHaveSingleItem().ShouldContain("\"watchId\": \"-1\"");
    }
}
