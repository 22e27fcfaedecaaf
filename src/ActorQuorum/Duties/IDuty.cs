using ActorQuorum.Requests;

namespace ActorQuorum.Duties;

/// <summary>
/// Something that a node does unasked, mostly as the leader. A duty is a plain class: it sees the published state and the time in its
/// <see cref="DutyContext"/>, and asks there for commands to be proposed. The NodeActor makes all calls.
/// </summary>
internal interface IDuty
{
    /// <summary>Called once per heartbeat interval, on every node.</summary>
    void Tick()
    {
    }

    /// <summary>Called with every event, such as <see cref="Elected"/> or a peer's message. A duty ignores those of others.</summary>
    void Handle(object message)
    {
    }

    /// <summary>Called before a request goes to the core or to the leader. Returns null if it may.</summary>
    Hold? Admit(Request request) => null;

    /// <summary>Called on the leader before a client's command goes to the log. Returns it with what only the leader knows.</summary>
    ReadOnlyMemory<byte> Stamp(ReadOnlyMemory<byte> command) => command;
}

/// <summary>An event that another actor sends to the duties.</summary>
internal abstract record DutyMessage;

/// <summary>This node has become the leader of a new term.</summary>
internal sealed record Elected;

/// <summary>A follower has answered a heartbeat. Sent only on nodes that have processors.</summary>
internal sealed record MemberAnswered(MemberId From) : DutyMessage;

internal sealed record DiskSpaceChanged : DutyMessage;
