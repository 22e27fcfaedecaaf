using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Requests;

namespace ActorQuorum.Tests.Actors.Snapshots;

[Trait("Kind", "gate")]
public sealed class ExportedFileTests
{
    [Theory]
    [InlineData(null, false, null)]
    [InlineData(null, true, QuorumError.NoSpace)]
    [InlineData("Deleted", false, QuorumError.Stopped)]
    [InlineData("Corrupt", false, QuorumError.Refused)]
    [InlineData("Corrupt", true, QuorumError.NoSpace)]
    public void An_export_explains_a_failed_read_and_releases_its_file_once(string? problem, bool isAborted, object? expectedError)
    {
        var header = new SnapshotHeader(1, 0, new(9, 3, Membership.Empty, []), DateTimeOffset.UnixEpoch);
        var file = new FakeFile(problem is null ? null : Enum.Parse<ValueProblem>(problem));
        var releases = 0;
        var export = new SnapshotExport(new("a.snap", header, file.Length), file, _ => releases++);
        if (isAborted) export.Abort("the disk is full");

        var error = (QuorumException?)Record.Exception(() => export.Read(0, new byte[1]).ShouldBe(1));
        export.Aborted.IsCancellationRequested.ShouldBe(isAborted);
        (error?.Error).ShouldBe((QuorumError?)expectedError);

        export.Dispose();
        export.Dispose();
        (releases, file.Disposals).ShouldBe((1, 1));
    }

    private sealed class FakeFile(ValueProblem? problem) : IFile
    {
        public long Length => 1;

        public int Disposals { get; private set; }

        public int Read(long offset, Span<byte> into) => problem is { } cause ? throw new ValueUnavailableException(cause, null, "") : 1;

        public void Dispose() => Disposals++;

        public void Append(ReadOnlySpan<byte> bytes) => throw new NotSupportedException();

        public void Preallocate(int bytes) => throw new NotSupportedException();

        public void Trim() => throw new NotSupportedException();

        public void Flush() => throw new NotSupportedException();
    }
}
