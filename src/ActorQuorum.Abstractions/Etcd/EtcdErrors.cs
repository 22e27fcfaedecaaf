namespace ActorQuorum.Etcd;

/// <summary>The error messages that a client must recognize.</summary>
internal static class EtcdErrors
{
    public const string NoSuchLease = "etcdserver: requested lease not found";
    public const string NoUser = "etcdserver: user name is empty";
    public const string OldCredentials = "etcdserver: revision of auth store is old";
    public const string BadToken = "etcdserver: invalid auth token";
}
