using ActorQuorum.Commands;
using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Watches;

internal sealed record WatchOptions(KeyInterval Keys)
{
    public bool SkipsPuts { get; init; }

    public bool SkipsDeletes { get; init; }

    /// <summary>Whether <see cref="Watch.GetPrevious"/> need not find versions in index files.</summary>
    public bool SkipsPrevious { get; init; }

    public bool Includes(KeyVersion change) => Accepts(change) && Keys.Contains(change.Key);

    public bool Accepts(KeyVersion change) => !(change.IsLive ? SkipsPuts : SkipsDeletes);

    public bool Equals(WatchOptions? other) =>
        other is not null && IntervalEquality.Instance.Equals(Keys, other.Keys)
        && (SkipsPuts, SkipsDeletes, SkipsPrevious) == (other.SkipsPuts, other.SkipsDeletes, other.SkipsPrevious);

    public override int GetHashCode() => IntervalEquality.Instance.GetHashCode(Keys);
}
