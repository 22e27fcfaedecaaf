namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>
/// The default values of etcd's flags. <c>aq etcd</c> and <c>aq snapshot restore</c> must use the same ones, or a restored data directory
/// would not start.
/// </summary>
internal static class EtcdDefaults
{
    public const string Name = "default";
    public const string Token = "etcd-cluster";
    public const string PeerUrl = "http://localhost:2380";
    public const string ClientUrl = "http://localhost:2379";
}
