using ActorQuorum.Core.Raft;

namespace ActorQuorum.Actors.Requests;

/// <summary>
/// Tracks a command that the leader proposes on its own initiative. To avoid duplicates, the next command is not proposed until
/// this node has applied the previous one.
/// </summary>
/// <param name="id">
/// The request id used with the core. It must not collide with client requests (positive) or lease expiries (-1 downwards).
/// </param>
internal sealed class LeaderCommand(long id)
{
    private bool _isSent;
    private long _lastIndex;

    public long Id => id;

    /// <summary>Called when this node becomes the leader. The log may hold unapplied commands from earlier leaders.</summary>
    public void Restart(long lastIndex) => (_isSent, _lastIndex) = (false, lastIndex);

    /// <summary>Whether the state includes the effect of all earlier commands.</summary>
    public bool IsReady(long appliedIndex) => !_isSent && appliedIndex >= _lastIndex;

    public Propose Send(ReadOnlyMemory<byte> command, long term)
    {
        _isSent = true;
        return new(id, command) { OnlyInTerm = term };
    }

    public void Logged(Accepted accepted)
    {
        if (accepted.RequestId == id) Restart(accepted.Index);
    }

    public void Refused(Refused refused)
    {
        if (refused.RequestId == id) _isSent = false;
    }
}
