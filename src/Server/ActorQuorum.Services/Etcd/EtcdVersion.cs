namespace ActorQuorum.Server.Etcd;

/// <summary>The etcd versions that the server reports to clients.</summary>
internal static class EtcdVersion
{
    /// <summary>
    /// The version of etcd's API, not of ActorQuorum. Clients use it to decide which requests they can send. kubeadm rejects a version
    /// below 3.5.24, and etcd's Go client 3.7 with <c>RejectOldCluster</c> one below 3.6.0. Version 3.7 would promise <c>RangeStream</c>.
    /// </summary>
    public const string Api = "3.6.0";

    /// <summary>The etcd version that all members support. Its patch number is always zero.</summary>
    public const string Cluster = "3.6.0";
}
