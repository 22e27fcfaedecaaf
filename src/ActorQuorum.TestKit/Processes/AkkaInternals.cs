using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Dispatch;

namespace ActorQuorum.TestKit.Processes;

/// <summary>Reads the state of a mailbox, which Akka does not expose.</summary>
internal static class AkkaInternals
{
    /// <summary>Returns the path of the actor that owns a mailbox, or null if the work item is not a mailbox.</summary>
    public static ActorPath? FindPath(IRunnable? work) => work is Mailbox mailbox ? Actor(mailbox)?.Self.Path : null;

    public static int CompareByPath(IRunnable left, IRunnable right)
    {
        var one = FindPath(left);
        var other = FindPath(right);
        var bySystem = string.CompareOrdinal(one?.Address.System, other?.Address.System);
        return bySystem != 0 ? bySystem : Comparer<ActorPath?>.Default.Compare(one, other);
    }

    /// <summary>Whether the actor is suspended, waiting for its async handler or its supervisor.</summary>
    public static bool IsWaiting(Mailbox mailbox) => IsSuspended(mailbox) && !IsClosed(mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Actor")]
    private static extern ActorCell? Actor(Mailbox mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = nameof(IsSuspended))]
    private static extern bool IsSuspended(Mailbox mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = nameof(IsClosed))]
    private static extern bool IsClosed(Mailbox mailbox);
}
