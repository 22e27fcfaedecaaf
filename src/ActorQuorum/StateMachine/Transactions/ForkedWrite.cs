using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Index;

namespace ActorQuorum.StateMachine.Transactions;

/// <summary>
/// A write that runs on another thread, because it is expensive or must read the disk, and so could delay heartbeats. It edits a fork of
/// the index, which the store adopts afterwards.
/// </summary>
internal sealed class ForkedWrite(PreparedWrite write, KeyIndex index, CommandKind kind, ReadOnlyMemory<byte> request)
{
    public KeyIndex Index => index;

    public WriteOutcome? Outcome { get; private set; }

    /// <summary>Why the write has no outcome although it has run.</summary>
    public ValueUnavailableException? Failure { get; private set; }

    public void Run()
    {
        try
        {
            Outcome = write.Apply(index, kind, request);
            index.History.SortPending();
        }
        catch (ValueUnavailableException failure)
        {
            Failure = failure;
        }
    }
}
