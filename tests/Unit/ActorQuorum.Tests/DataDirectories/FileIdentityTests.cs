using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Tests.DataDirectories;

public sealed class FileIdentityTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("actorquorum-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_change_of_an_open_file_is_named(bool isPortable)
    {
        var path = Path.Combine(_root, "file");
        using var handle = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        RandomAccess.Write(handle, new byte[100], 0);
        var identity = new FileIdentity(handle, path);
        string? Find(long length) => isPortable ? identity.FindChangePortably(length) : identity.FindChange(length);

        (Find(100), Find(101)).ShouldBe((null, FileChange.Truncated));
        File.Move(path, $"{path}.moved");
        Find(100).ShouldBe(FileChange.Missing);
        File.Copy($"{path}.moved", path);
        File.SetCreationTimeUtc(path, DateTime.UtcNow.AddDays(-1));
        Find(100).ShouldBe(FileChange.Replaced);
    }

    [FactThat(Needs.UnprotectedFiles)]
    public void Older_content_of_the_same_length_counts_as_a_replacement()
    {
        var path = Path.Combine(_root, "file");
        using var file = new LocalFile(path, create: true);
        file.Preallocate(100);
        file.Append("the last record"u8);
        file.FindChange().ShouldBeNull();

        using (var other = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            RandomAccess.Write(other, new byte[100], 0);

        file.FindChange().ShouldBe(FileChange.Replaced);
    }
}
