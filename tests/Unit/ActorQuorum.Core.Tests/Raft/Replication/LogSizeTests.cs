using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>The log knows the size of any range of entries without reading them.</summary>
[Trait("Row", "RP-8")]
public sealed class LogSizeTests
{
    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Tracked_sizes_match_the_entries_after_random_changes(ulong seed)
    {
        var random = new SplitMix64(seed);
        var log = new RaftLog([.. Enumerable.Range(6, 5).Select(index => CreateEntry(index, random))], new(5, 1, IsReset: false));
        var steps = new int[4];
        for (var step = 0; step < 2000; step++)
        {
            var kind = random.Below(20) switch { < 14 => 0, < 16 => 1, < 19 => 2, _ => 3 };
            steps[kind]++;
            Change(log, kind, random);
            Compare(log, random);
        }

        steps.ShouldAllBe(count => count > 20);
    }

    private static void Change(RaftLog log, int kind, SplitMix64 random)
    {
        switch (kind)
        {
            case 1 when log.LastIndex > log.BaseIndex:
                log.TruncateFrom(Between(log.FirstIndex, log.LastIndex, random));
                break;
            case 2 when log.LastIndex > log.BaseIndex:
                log.Acknowledge(log.LastIndex, log.Generation);
                log.CompactTo(Between(log.FirstIndex, log.LastIndex, random));
                break;
            case 3:
                log.Reset(log.LastIndex + random.Below(3), 1);
                break;
            default:
                log.Append(CreateEntry(log.LastIndex + 1, random));
                break;
        }
    }

    private static void Compare(RaftLog log, SplitMix64 random)
    {
        log.SizeBytes.ShouldBe(Sum(log, log.BaseIndex, log.LastIndex));
        var last = Between(log.BaseIndex, log.LastIndex, random);
        var after = Between(log.BaseIndex, last, random);
        log.SizeBetween(after, last).ShouldBe(Sum(log, after, last));
        var bound = random.Below(400);
        var min = log.MinIndexWithin(last, bound);
        min.ShouldBeInRange(log.BaseIndex, last);
        Sum(log, min, last).ShouldBeLessThanOrEqualTo(bound);
        if (min > log.BaseIndex) Sum(log, min - 1, last).ShouldBeGreaterThan(bound, "one more entry must exceed the bound");
    }

    private static long Between(long min, long max, SplitMix64 random) => min + random.Below(max - min + 1);

    private static long Sum(RaftLog log, long after, long last)
    {
        var sum = 0L;
        for (var index = after + 1; index <= last; index++) sum += log[index].SizeBytes;
        return sum;
    }

    private static Entry CreateEntry(long index, SplitMix64 random) => new(index, 1, EntryKind.Command, new byte[random.Below(50)]);
}
