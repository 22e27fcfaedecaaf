namespace ActorQuorum.StateMachine.Deduplication;

/// <summary>
/// Hashes one record of a deduplication table (<see cref="WriteSessions"/> or <see cref="IdempotencyKeys"/>). A table's checksum is the sum
/// of its records' hashes, so it can be updated incrementally when a record is added or removed.
/// </summary>
internal static class RecordHash
{
    private const ulong Multiplier = 0x9E37_79B9_7F4A_7C15;

    public static ulong Of(params ReadOnlySpan<long> fields)
    {
        var hash = (ulong)fields.Length;
        foreach (var field in fields)
        {
            hash = (hash ^ (ulong)field) * Multiplier;
            hash ^= hash >> 32;
        }

        return hash;
    }
}
