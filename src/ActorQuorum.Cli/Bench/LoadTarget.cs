using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Platform;

namespace ActorQuorum.Cli.Bench;

/// <summary>An endpoint that <c>aq bench</c> sends load to, with the put and get requests encoded for it in advance.</summary>
internal sealed class LoadTarget
{
    private readonly RequestTemplate _put;
    private readonly RequestTemplate _get;

    public LoadTarget(string address, LoadPlan plan)
    {
        Address = address;
        Tls = plan.Tls ?? (EndpointAddress.IsTls(address) ? TlsClient.Default : null);
        var authority = EndpointAddress.HostAndPort(address);
        Remote = HostAndPort.Parse(authority);
        ValueBytes = plan.ValueBytes;
        _put = RequestTemplate.Put(plan.Keyspace, authority, plan.ValueBytes, plan.Token, Tls is not null);
        _get = RequestTemplate.Get(plan.Keyspace, authority, plan.IsSerializable, plan.Token, Tls is not null);
    }

    public string Address { get; }

    /// <summary>The host and port of <see cref="Address"/>.</summary>
    public HostAndPort Remote { get; }

    /// <summary>The TLS settings, or null for connections without TLS.</summary>
    public TlsClient? Tls { get; }

    /// <summary>The size of each value. A get response shorter than this means that the key was not found.</summary>
    public int ValueBytes { get; }

    public RequestTemplate Template(LoadKind kind) => kind == LoadKind.Put ? _put : _get;
}
