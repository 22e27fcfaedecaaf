using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Requests;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>An exported snapshot gives its bytes, or the reason why it cannot. It releases its file once.</summary>
internal static class SnapshotExportSearch
{
    [SearchKind("snapshotexports", seeds: 1)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        var header = new SnapshotHeader(1, 0, new(9, 3, Membership.Empty, []), DateTimeOffset.UnixEpoch);
        for (var round = 0; round < 50; round++)
        {
            var (problem, expected) = random.Pick<(ValueProblem?, QuorumError?)>(
                (null, null), (ValueProblem.Gone, QuorumError.Stopped), (ValueProblem.Damaged, QuorumError.Refused));
            var file = new PlayedFile(problem);
            var releases = 0;
            var export = new SnapshotExport(new("a.snap", header, file.Length), file, _ => releases++);
            var isAborted = random.OneIn(3);
            if (isAborted) export.Abort("the disk is full");
            var error = (QuorumException?)Record.Exception(() => Assert.Equal(1, export.Read(0, new byte[1])));
            Assert.Equal((isAborted, isAborted ? QuorumError.NoSpace : expected), (export.Aborted.IsCancellationRequested, error?.Error));
            for (var left = random.Next(1, 3); left > 0; left--) export.Dispose();
            Assert.Equal((1, 1), (releases, file.Disposals));
        }
    }

    private sealed class PlayedFile(ValueProblem? problem) : IFile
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
