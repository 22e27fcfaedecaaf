using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.Tests.StateMachine;

public sealed class KeyHistoryTests
{
    private readonly KeyHistory _history = new();

    [Theory]
    [InlineData(2)]
    [InlineData(1024)]
    [InlineData(1025)]
    [InlineData(1026)]
    [InlineData(2600)]
    [InlineData(3001)]
    [InlineData(3002)]
    public void A_reader_can_start_at_any_revision(int first)
    {
        Add(2, 3001);
        Read(first).ShouldBe(Revisions(first, 3001));
    }

    [Fact]
    public void The_oldest_versions_are_removed_first()
    {
        Add(2, 5000);
        Take(below: 2501).ShouldBe(Revisions(2, 2500));
        Read(2501).ShouldBe(Revisions(2501, 5000));
        Add(5001, 6000);
        Take(below: 2501).ShouldBeEmpty();
        Take(below: 6001).ShouldBe(Revisions(2501, 6000));
        Add(6001, 6001);
        Read(6001).ShouldBe([6001L]);
        Take(below: 6002).ShouldBe([6001L]);
    }

    [Fact]
    public void Only_complete_revisions_are_read_and_their_keys_are_sorted()
    {
        _history.Add(KeyVersion.Put([3], null, 2, default));
        var reader = _history.ReadFrom(0);
        _history.Add(KeyVersion.Put([1], null, 2, default));
        var outdated = KeyVersion.Put([2], null, 2, default);
        _history.Add(outdated);
        _history.Add(KeyVersion.Put([2], outdated, 2, default));
        reader.MoveNext().ShouldBeFalse();
        _history.Close();

        reader.MoveNext().ShouldBeFalse("the reader started before the revision was complete");
        var versions = Versions(0);
        versions.Select(version => version.Key[0]).ShouldBe([(byte)1, (byte)2, (byte)3]);
        versions[1].ShouldNotBeSameAs(outdated);
    }

    [Fact]
    public void A_revision_in_progress_can_be_undone()
    {
        Add(2, 2);
        _history.Add(KeyVersion.Put([9], null, 3, default));
        _history.Undo();
        Add(3, 3);
        Versions(0).Select(version => version.Key[0]).ShouldBe([(byte)1, (byte)1]);
        _history.Revision.ShouldBe(3);
    }

    private static IEnumerable<long> Revisions(int first, int last) =>
        Enumerable.Range(first, last - first + 1).Select(revision => (long)revision);

    private void Add(int first, int last)
    {
        for (var revision = first; revision <= last; revision++) _history.Add(KeyVersion.Put([1], null, revision, default));
        _history.Close();
    }

    private IEnumerable<long> Read(long from) => Versions(from).Select(version => version.ModRevision);

    private List<KeyVersion> Versions(long from)
    {
        var versions = new List<KeyVersion>();
        var reader = _history.ReadFrom(from);
        while (reader.MoveNext()) versions.Add(reader.Current);
        return versions;
    }

    private List<long> Take(long below)
    {
        var taken = new List<long>();
        _history.CompactTo(below);
        while (_history.TakeCompacted() is { } version) taken.Add(version.ModRevision);
        return taken;
    }
}
