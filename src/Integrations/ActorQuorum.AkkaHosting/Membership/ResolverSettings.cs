using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Membership;

/// <summary>
/// Reads the settings of Akka.Cluster's split-brain resolver to find out whether it uses a <see cref="QuorumLease"/>, and maps Akka lease
/// names to lock names.
/// </summary>
internal static class ResolverSettings
{
    private const string Section = "akka.cluster.split-brain-resolver";

    /// <summary>
    /// Escapes slashes, because lease names contain actor paths, and the keys of a lock named "a/b" would lie under the prefix of the lock
    /// "a".
    /// </summary>
    public static string GetLockName(string leaseName) =>
        leaseName.Replace("%", "%25").Replace("/", "%2F");

    /// <summary>Returns the name of the resolver's lease, or null if the resolver does not use a quorum lease.</summary>
    public static string? FindLeaseName(ActorSystem system)
    {
        var config = system.Settings.Config;
        if (!system.Settings.HasCluster
            || !string.Equals(config.GetString($"{Section}.active-strategy"), "lease-majority", StringComparison.OrdinalIgnoreCase)
            || config.GetString($"{Section}.lease-majority.lease-implementation") is not { Length: > 0 } path
            || config.GetString($"{path}.lease-class") is not { Length: > 0 } leaseClass
            || Type.GetType(leaseClass)?.FullName != "ActorQuorum.AkkaHosting.QuorumLease")
            return null;
        return config.GetString($"{Section}.lease-majority.lease-name")?.Trim() is { Length: > 0 } name ? name : $"{system.Name}-akka-sbr";
    }
}
