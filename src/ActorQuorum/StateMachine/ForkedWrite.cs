using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine;

/// <summary>
/// A write that runs on another thread, because it is expensive or must read the disk, and so could delay heartbeats. It edits a fork of
/// the index, which the store adopts afterwards.
/// </summary>
/// <param name="index">The fork.</param>
/// <param name="write">The write.</param>
internal sealed class ForkedWrite(KeyIndex index, Func<PreparedWrite, KeyIndex, WriteOutcome> write)
{
    public KeyIndex Index => index;

    /// <summary>If set, the work is only a check, and this continues a command that has passed it.</summary>
    public Func<CommandResult?>? Then { get; init; }

    public Func<PreparedWrite, KeyIndex, WriteOutcome> Write => write;

    public PreparedWrite Prepared { get; init; }

    public WriteOutcome? Outcome { get; private set; }

    /// <summary>Why the write has no outcome although it has run.</summary>
    public ValueUnavailableException? Failure { get; private set; }

    public void Run()
    {
        try
        {
            var outcome = write(Prepared, Index);
            Index.CompleteFork();
            Outcome = outcome;
        }
        catch (ValueUnavailableException failure)
        {
            Failure = failure;
        }
    }
}
