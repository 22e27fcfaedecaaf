using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Watches;

/// <summary>
/// The key range and the event filters of a <see cref="Watch"/>. Instances are compared by value, including the bytes of the range.
/// </summary>
internal sealed record WatchOptions(KeyInterval Keys)
{
    public bool SkipsPuts { get; init; }

    /// <summary>Whether the puts that create a key are omitted.</summary>
    public bool SkipsCreates { get; init; }

    public bool SkipsDeletes { get; init; }

    /// <summary>
    /// Whether the client does not need previous values, so that they are not looked up in older LSM layers for
    /// <see cref="Watch.GetPrevious"/>.
    /// </summary>
    public bool SkipsPrevious { get; init; }

    /// <summary>Whether a change passes the filters and is in the key range.</summary>
    public bool Includes(KeyVersion change) => Accepts(change) && Keys.Contains(change.Key);

    /// <summary>Whether a change passes the put and delete filters, whatever its key.</summary>
    public bool Accepts(KeyVersion change)
    {
        if (!change.IsLive) return !SkipsDeletes;
        return !SkipsPuts && !(SkipsCreates && change.CreateRevision == change.ModRevision);
    }
}
