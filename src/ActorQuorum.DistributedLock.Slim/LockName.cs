using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Locks;

namespace ActorQuorum.DistributedLock;

/// <summary>Maps the names of DistributedLock, which can be any string, to the names of <see cref="QuorumLocks"/>.</summary>
internal static class LockName
{
    /// <summary>Keeps each valid name, so that all clients use the same keys for it. Replaces an empty or long name by its hash.</summary>
    public static string ToValid(string name) => Encoding.UTF8.GetByteCount(name) is > 0 and <= QuorumLocks.MaxNameBytes
        ? name
        : "sha256-" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
}
