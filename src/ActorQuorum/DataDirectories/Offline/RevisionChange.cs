using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.DataDirectories.Offline;

/// <summary>
/// How a restore changes the store's revision: the equivalent of etcdutl's <c>--bump-revision</c> and <c>--mark-compacted</c>.
/// </summary>
/// <param name="Bump">The least amount by which the revision rises.</param>
/// <param name="MarksCompacted">Whether the history is compacted at the new revision.</param>
internal readonly record struct RevisionChange(long Bump, bool MarksCompacted)
{
    /// <summary>
    /// The largest bump. It exceeds the clock-based revision that a recovery chooses, and still keeps revisions below 2^53.
    /// </summary>
    public const long MaxBump = 4_000_000_000_000_000;

    /// <summary>Returns the commands that make this change to a store.</summary>
    /// <param name="revision">The revision of the store.</param>
    /// <param name="skip">The jump in revisions that the restore makes even without a bump, or null.</param>
    public IEnumerable<ReadOnlyMemory<byte>> ToCommands(long revision, NumberSkip? skip)
    {
        // Use the bump if it is larger than the increase that the skip gives anyway. A NumberSkip holds a target revision (0 for none) and
        // an increment, which must be at least 2 so that one revision stays unused.
        if (Bump > (skip?.ApplyTo(revision) ?? revision) - revision) skip = new(0, Math.Max(2, Bump));

        if (skip is not null) yield return SkipRevisionsCommand.Encode(skip.Value);
        if (!MarksCompacted) yield break;
        yield return Command.Encode(
            CommandKind.Compact, new CompactionRequest { Revision = skip?.ApplyTo(revision) ?? revision }, Caller.Process);
    }
}
