namespace ActorQuorum.Server.Etcd;

/// <summary>The etcd versions that the server reports to clients.</summary>
internal static class EtcdVersion
{
    /// <summary>The version of etcd's API, not of ActorQuorum. Clients use it to decide which requests they can send.</summary>
    public const string Api = "3.5.13";

    /// <summary>The etcd version that all members support. Its patch number is always zero.</summary>
    public const string Cluster = "3.5.0";
}
