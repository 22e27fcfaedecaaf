namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>The defaults that etcd and etcdutl share. A restored directory starts only if both commands use the same ones.</summary>
internal static class EtcdDefaults
{
    public const string Name = "default";
    public const string Token = "etcd-cluster";
    public const string PeerUrl = "http://localhost:2380";
    public const string ClientUrl = "http://localhost:2379";
}
