using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Options;

/// <summary>One run of a command that talks to a cluster: its client, and the values of its <see cref="ClientOptions"/>.</summary>
internal sealed class ClientContext(ClientOptions options, ParseResult parsed, CancellationToken stop) : IDisposable
{
    private EtcdClient? _etcd;

    /// <summary>
    /// The client, which is created on first use. That starts its timeout, so read any input and prompt for passwords before.
    /// </summary>
    public EtcdClient Etcd => _etcd ??= options.Connect(parsed);

    public ClientOptions Options => options;

    public OutputFormat Format => options.Format(parsed);

    public TimeSpan Timeout => options.Timeout(parsed);

    public CancellationToken Stop => stop;

    public void Dispose() => _etcd?.Dispose();
}
