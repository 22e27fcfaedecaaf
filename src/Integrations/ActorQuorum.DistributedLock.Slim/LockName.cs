using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Locks;

namespace ActorQuorum.DistributedLock;

/// <summary>
/// Maps the lock names of the DistributedLock library, which can be any string, to names that are valid for <see cref="QuorumLocks"/>.
/// </summary>
internal static class LockName
{
    /// <summary>
    /// Returns a valid name unchanged, so that other clients of the cluster use the same keys for it. An empty or overlong name is replaced
    /// by its hash.
    /// </summary>
    public static string ToValid(string name) => Encoding.UTF8.GetByteCount(name) is > 0 and <= QuorumLocks.MaxNameBytes
        ? name
        : "sha256-" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)));
}
