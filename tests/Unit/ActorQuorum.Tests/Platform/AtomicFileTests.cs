using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Tests.Platform;

/// <summary>The proof <c>power</c> checks that the files survive a power cut.</summary>
public sealed class AtomicFileTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("actorquorum-").FullName;

    private string Target => Path.Combine(_root, "file");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void An_unfinished_file_leaves_the_old_one_and_nothing_else()
    {
        File.WriteAllText($"{Target}.part", "left by a crash");
        AtomicFile.Write(Target, "old", isPrivate: true);

        using (var file = new AtomicFile(Target)) file.Stream.Write("new"u8);

        File.ReadAllText(Directory.GetFiles(_root).ShouldHaveSingleItem()).ShouldBe("old");
    }

    [Fact]
    public void A_file_that_appears_in_the_meantime_is_not_replaced()
    {
        using var file = new AtomicFile(Target);
        File.WriteAllText(Target, "other");

        Should.Throw<IOException>(() => file.Commit(replaces: false));

        File.ReadAllText(Target).ShouldBe("other");
    }
}
