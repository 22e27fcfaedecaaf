using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.Tests.StateMachine;

public sealed class RevisionSortTests
{
    [Theory]
    [Trait("Kind", "search")]
    [InlineData(0, 1, 2)]
    [InlineData(50, 7, 8)]
    [InlineData(5000, 65_000, 66_000)]
    [InlineData(5000, 1, 1 << 20)]
    [InlineData(5000, 1, long.MaxValue)]
    public void Versions_are_ordered_by_revision_and_keep_their_order_within_one(int count, long min, long max)
    {
        var random = new Random(count);
        long[] revisions = [.. Enumerable.Range(0, 300).Select(_ => random.NextInt64(min, max))];
        List<KeyVersion> versions = [.. random.GetItems(revisions, count).Select(revision => KeyVersion.Put([], null, revision, default))];

        RevisionSort.Sort(versions).ShouldBe(Enumerable.Range(0, count).OrderBy(position => versions[position].ModRevision));
    }
}
