using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <summary>
/// A write that runs on another thread, because it is expensive or must read the disk, and so could delay heartbeats. It edits a fork of
/// the index, which the store adopts afterwards.
/// </summary>
/// <param name="origin">The store's index.</param>
/// <param name="spill">Takes the changes that do not fit into memory. Null if the index has no files.</param>
/// <param name="changes">Releases the files of those changes after the command.</param>
/// <param name="write">The write.</param>
internal sealed class ForkedWrite(KeyIndex origin, RunStack? spill, IndexChanges changes, Func<PreparedWrite, KeyIndex, WriteOutcome> write)
{
    public KeyIndex Index { get; } = origin.Fork(spill);

    /// <summary>If set, the work is only a check, and this continues a command that has passed it.</summary>
    public Func<CommandResult?>? Then { get; init; }

    public Func<PreparedWrite, KeyIndex, WriteOutcome> Write => write;

    public PreparedWrite Prepared { get; init; }

    public WriteOutcome? Outcome { get; private set; }

    /// <summary>Why the write has no outcome although it has run.</summary>
    public IOException? Failure { get; private set; }

    public void Run()
    {
        try
        {
            var outcome = write(Prepared, Index);
            Index.CompleteFork();
            Outcome = outcome;
        }
        catch (IOException failure) when (failure is ValueUnavailableException or DiskFullException)
        {
            Failure = failure;
        }

        if (spill is { HasFiles: true }) changes.Add(static _ => { }, spill.Release);
    }
}
