using ActorQuorum.TestKit.Events;
using ActorQuorum.TestKit.Network;
using PeerMessage = ActorQuorum.Remoting.Messages.PeerMessage;

namespace ActorQuorum.TestKit.Cluster.Network;

/// <summary>
/// The rules with which a test drops, delays or duplicates chosen messages between members. <see cref="SimulatedNetwork"/> evaluates them
/// for each message.
/// </summary>
internal sealed class MessageRules
{
    public Func<MessageInTransit, bool>? Drop { get; set; }

    public Func<MessageInTransit, bool>? Duplicate { get; set; }

    public Func<MessageInTransit, TimeSpan>? Delay { get; set; }

    public List<Func<MemberMessage, bool>> TypedDrops { get; } = [];

    public List<Func<MemberMessage, TimeSpan>> TypedDelays { get; } = [];

    public bool Drops(string from, string to, PeerMessage message)
    {
        if (Drop?.Invoke(Summarize(from, to, message)) == true) return true;
        foreach (var rule in TypedDrops)
            if (rule(MessageDescriptions.Describe(from, to, message))) return true;
        return false;
    }

    public bool Duplicates(string from, string to, PeerMessage message) => Duplicate?.Invoke(Summarize(from, to, message)) == true;

    /// <summary>Returns an additional delay for a message. Later messages on the link also wait.</summary>
    public TimeSpan GetDelay(string from, string to, PeerMessage message)
    {
        var delay = Delay?.Invoke(Summarize(from, to, message)) ?? TimeSpan.Zero;
        foreach (var rule in TypedDelays) delay += rule(MessageDescriptions.Describe(from, to, message));
        return delay;
    }

    private static MessageInTransit Summarize(string from, string to, PeerMessage message) =>
        new(from, to, MessageDescriptions.GetKind(message));
}
