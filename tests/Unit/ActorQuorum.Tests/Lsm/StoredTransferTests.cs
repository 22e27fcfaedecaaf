using System.IO.Compression;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Lsm;

/// <summary>During an upgrade, a follower gets the missing revisions from a leader of an earlier release.</summary>
public sealed class StoredTransferTests : IDisposable
{
    private static readonly string s_examples = Path.Combine(Repository.Root, "tests", "FormatExamples");

    private readonly ScratchFolder _files = ScratchFolder.InTemp();

    public static TheoryData<string> Examples =>
    [
        .. Directory.GetFiles(s_examples, "transfer.zip", SearchOption.AllDirectories).Select(zip => Path.GetRelativePath(s_examples, zip)),
    ];

    [Theory]
    [MemberData(nameof(Examples))]
    public void A_stored_transfer_leads_to_the_state_of_its_sender(string example)
    {
        ZipFile.ExtractToDirectory(Path.Combine(s_examples, example), _files.Path);
        var sender = IndexFixture.Create();
        Import(sender, "after.snap");
        var follower = IndexFixture.Create();
        Import(follower, "before.snap");
        follower.Flush();
        using (var transfer = Open("transfer.snap")) StateHeader.Read(transfer).Since.ShouldBe(follower.Store.Revision);
        follower.Digest.ShouldNotBe(sender.Digest);

        Import(follower, "transfer.snap");

        follower.Digest.ShouldBe(sender.Digest);
    }

    public void Dispose() => _files.Dispose();

    private void Import(ValueFixture fixture, string name)
    {
        using var reader = Open(name);
        fixture.Import(reader);
        reader.Finish();
    }

    private SnapshotReader Open(string name)
    {
        var path = _files.GetPath(name);
        return new(LocalFile.OpenRead(path), path, withHash: true);
    }
}
