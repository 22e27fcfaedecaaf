using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Explorer.States;

namespace ActorQuorum.Explorer.Model;

/// <summary>Something that is under way to a node: a message, a snapshot, or the result of the node's own I/O.</summary>
/// <remarks>An event within one node can be late, but only a crash loses it.</remarks>
internal sealed class Event(int from, int to, RaftInput input, bool isDelayed = false)
{
    private ulong _hash;

    public int From => from;

    public int To => to;

    public RaftInput Input => input;

    /// <summary>Whether the event arrives only when a step names it.</summary>
    public bool IsDelayed => isDelayed;

    public bool IsLocal => from == to;

    public ulong Hash => _hash != 0 ? _hash : _hash = StateHash.Of(this);

    public override string ToString() => $"{from} to {to}: {(input is Received(var message) ? message : (object)input).GetType().Name}";
}

/// <summary>The disk completes its oldest write.</summary>
internal sealed record WriteDone : RaftInput
{
    public static WriteDone Instance { get; } = new();
}

/// <summary>The disk completes a read of the log.</summary>
internal sealed record ReadDone(LogRead Request) : RaftInput;
