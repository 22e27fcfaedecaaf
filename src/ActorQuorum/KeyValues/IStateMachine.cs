using System.Collections.Immutable;
using ActorQuorum.KeyValues.History;
using ActorQuorum.KeyValues.Leases;
using ActorQuorum.Snapshots;

namespace ActorQuorum.KeyValues;

internal delegate CommandResult? CommandValidator(ReadOnlyMemory<byte> command, out string? processor);

/// <summary>A deterministic state machine: the same commands in the same order give the same state and results on every node.</summary>
internal interface IStateMachine
{
    /// <summary>
    /// Applies one committed command. An invalid command produces an error result, never an exception. For a long-running command,
    /// this method returns null and <see cref="Continue"/> applies the rest. Readers see the previous state until the command completes.
    /// </summary>
    /// <param name="index">The log index of the command.</param>
    /// <param name="command">The command.</param>
    /// <param name="isAwaited">Whether a caller is waiting for the result. If not, the response payload may be omitted.</param>
    /// <exception cref="Features.ReleaseTooOldException">The command is unknown.</exception>
    CommandResult? Begin(long index, ReadOnlyMemory<byte> command, bool isAwaited = true);

    /// <summary>Work for the current command that must run once, on any thread, before <see cref="Continue"/>. Usually null.</summary>
    Action? BackgroundWork { get; }

    /// <summary>Applies the next part of a long-running command. Returns null until the command is complete.</summary>
    CommandResult? Continue();

    /// <summary>Applies a committed level entry. The level never falls.</summary>
    /// <exception cref="Features.ReleaseTooOldException">This release does not support the level.</exception>
    void RaiseLevel(long index, int level);

    /// <summary>The cluster's feature level after the last applied entry. Any thread can read it.</summary>
    int Level { get; }

    CommandSet Commands { get; }

    /// <summary>Checks a command before it is added to the log. Any thread can call this.</summary>
    /// <param name="command">The command.</param>
    /// <param name="processor">The processor that the command needs, or null.</param>
    /// <returns>An error if the command is invalid; otherwise, null. The caller must still check that the processor exists.</returns>
    CommandResult? Validate(ReadOnlyMemory<byte> command, out string? processor)
    {
        processor = null;
        return null;
    }

    /// <summary>The names of the registered processors, sorted by ordinal comparison.</summary>
    ImmutableArray<string> Processors => [];

    long Revision { get; }

    /// <summary>The oldest revision that can be read, or -1 before the first compaction.</summary>
    long Compacted => CompactedRevision.None;

    /// <summary>The skipped revisions. Any thread can read them.</summary>
    RevisionGaps Gaps => RevisionGaps.None;

    /// <summary>The active alarms. Any thread can read them.</summary>
    AlarmSet Alarms => AlarmSet.None;

    /// <summary>A number that changes whenever the users or roles change. Any thread can read it.</summary>
    long AuthVersion => 0;

    /// <summary>The approximate memory usage of the state, including old versions.</summary>
    long SizeBytes => 0;

    /// <summary>
    /// Returns the revision to compact in order to stay within the quota, or 0 if a compaction is unnecessary or would not help.
    /// </summary>
    long FindQuotaCompaction() => 0;

    /// <summary>Whether compacted versions are still in memory. They are freed incrementally, once no snapshot needs them.</summary>
    bool IsFreeing => false;

    /// <summary>Frees a batch of compacted versions. Applying a command also frees a few.</summary>
    void FreeMemory()
    {
    }

    /// <summary>The state after the last applied command. It is immutable, and any thread can read it.</summary>
    IStateView View { get; }

    /// <summary>Returns the lease changes since the last call, or null if there are none.</summary>
    LeaseChanges? TakeLeaseChanges() => null;

    /// <summary>Wakes callers that are waiting for changes. Called after applying commands or installing a snapshot.</summary>
    void Announce()
    {
    }

    /// <summary>Captures the current state for a snapshot without copying it. Commands can still be applied in the meantime.</summary>
    IStateCapture Capture();

    /// <summary>Starts restoring a snapshot. The current state remains in use until the restored state is installed.</summary>
    IStateRestore BeginRestore();
}

internal interface IStateView
{
    CommandResult Query(ReadOnlyMemory<byte> query);

    /// <summary>Whether a query may take too long for a thread that is shared with other work.</summary>
    bool IsExpensive(ReadOnlyMemory<byte> query);

    /// <summary>Whether a command would noticeably delay the commands after it.</summary>
    bool IsExpensiveWrite(ReadOnlyMemory<byte> command);

    /// <summary>Returns an error if a transaction would take too long or is not permitted. This check is itself expensive.</summary>
    CommandResult? RefuseIfExcessive(ReadOnlyMemory<byte> request);
}

/// <summary>
/// A point-in-time state that can be written to a snapshot while commands are being applied. Compacted versions stay in memory until the
/// capture is disposed. Any thread can write or dispose the capture.
/// </summary>
internal interface IStateCapture : IDisposable
{
    /// <summary>Writes the next part of the state, which can slightly exceed <paramref name="budgetBytes"/>.</summary>
    /// <returns>Whether there is more to write.</returns>
    bool WriteNext(ISnapshotSink sink, long budgetBytes);
}

internal interface IStateRestore
{
    /// <summary>Reads the whole state, on any thread. This does not change the state machine.</summary>
    /// <exception cref="Files.SnapshotDamagedException">The snapshot does not contain a valid state.</exception>
    void Read(ISnapshotSource source);

    /// <summary>Replaces the current state with the restored state. Call this method only between commands.</summary>
    void Install();
}
