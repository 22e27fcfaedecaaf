namespace ActorQuorum.StateMachine.Writes;

/// <summary>Hashes one record of a table. The table's checksum is the sum of these hashes, so each change updates it at once.</summary>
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
