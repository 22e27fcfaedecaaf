using System.Security.Cryptography;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Generates incarnations: IDs that distinguish a member's new data directory from one that it has lost, so that the cluster does not count
/// on votes and entries that the member has forgotten.
/// </summary>
/// <remarks>
/// An incarnation is the Unix time in milliseconds, followed by 22 random bits. It must be higher than the member's earlier ones. The clock
/// usually ensures that, and otherwise the leader reports the value to <see cref="Exceed"/>.
/// </remarks>
/// <param name="time">The wall clock.</param>
/// <param name="randomBelow">Returns a random number below its argument. Only the simulator replaces it.</param>
internal sealed class Incarnations(TimeProvider time, Func<int, int>? randomBelow = null)
{
    private const int RandomBits = 22;

    private ulong _highestKnown;

    /// <summary>Makes all later incarnations higher than <paramref name="known"/>.</summary>
    public void Exceed(ulong known) => Volatile.Write(ref _highestKnown, Math.Max(known, Volatile.Read(ref _highestKnown)));

    public ulong Next()
    {
        var now = (ulong)Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds());
        var milliseconds = Math.Max(now, (Volatile.Read(ref _highestKnown) >> RandomBits) + 1);
        return (milliseconds << RandomBits) | (uint)(randomBelow ?? RandomNumberGenerator.GetInt32)(1 << RandomBits);
    }
}
