using ActorQuorum.Client.Calls;
using ActorQuorum.Server.Debug.Wire;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using ActorQuorum.Server.Solo.Wire;

namespace ActorQuorum.Cli.Client;

/// <summary>
/// Extension properties that create the generated gRPC client of each service on an <see cref="Endpoint"/>, as in
/// <c>node.KV.TxnAsync(...)</c>.
/// </summary>
internal static class EndpointServices
{
    extension(Endpoint node)
    {
        public KV.KVClient KV => new(node.Calls);

        public Lease.LeaseClient Lease => new(node.Calls);

        public Cluster.ClusterClient Cluster => new(node.Calls);

        public Maintenance.MaintenanceClient Maintenance => new(node.Calls);

        public Election.ElectionClient Election => new(node.Calls);

        public Debug.DebugClient Debug => new(node.Calls);

        public Solo.SoloClient Solo => new(node.Calls);

        public LostKeys.LostKeysClient LostKeys => new(node.Calls);

        public Revisions.RevisionsClient Revisions => new(node.Calls);

        public Server.Etcd.Wire.Auth.AuthClient Auth => new(node.Calls);
    }
}
