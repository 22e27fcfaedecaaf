using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Index;

/// <summary>
/// Visits the values on the disk in steps, in key order. Each step can use a newer index, so that a slow scan keeps no old view in
/// memory. The scan visits every version that exists when it begins and that is not compacted in the meantime.
/// </summary>
internal sealed class ValueScan
{
    /// <summary>The cost of a version, even if its value is not read.</summary>
    private const int VersionBytes = 32;

    private KeyVersion? _nextVersion;

    /// <summary>The scan has not begun this key, or any later one.</summary>
    public byte[] NextKey { get; set; } = [];

    public bool IsFinished { get; private set; }

    /// <summary>Continues until a budget is spent, and returns the bytes spent. The visitor returns how many bytes it has read.</summary>
    public long Advance(KeyIndexRoot index, long budgetBytes, Func<KeyVersion, ValueReference, long> visit)
    {
        using var slots = index.All(NextKey).GetEnumerator();
        var (spent, version, key) = (0L, _nextVersion, (byte[]?)null);
        for (; spent < budgetBytes; version = version.Older)
        {
            IsFinished = version is null && !slots.MoveNext();
            if (IsFinished) break;
            if (version is null) (key, version) = slots.Current;
            spent += VersionBytes + (version.Reference is { } reference ? visit(version, reference) : 0);
        }

        _nextVersion = version;
        if (key is not null) NextKey = [.. key, 0];
        return spent;
    }
}
