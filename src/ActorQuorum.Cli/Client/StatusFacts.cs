using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Client;

/// <summary>The facts in a status response about its server, which can be ActorQuorum or etcd.</summary>
internal static class StatusFacts
{
    extension(StatusResponse status)
    {
        public bool IsLeader => status.Leader == status.Header.MemberId;

        public bool IsActorQuorum => status.ProductVersion.Length > 0;

        public string DisplayVersion => status.IsActorQuorum ? status.ProductVersion : $"etcd {status.Version}";
    }
}
