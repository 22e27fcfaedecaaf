using ActorQuorum.Cli.Keys;
using ActorQuorum.Client.Transport;

namespace ActorQuorum.Cli.Bench;

/// <summary>The parameters of one <c>aq bench</c> run, taken from the command line and executed by <see cref="LoadRun"/>.</summary>
internal sealed record LoadPlan
{
    /// <summary>The workload's name: put, get or mixed.</summary>
    public required string Kind { get; init; }

    public required string[] Endpoints { get; init; }

    public TlsClient? Tls { get; init; }

    /// <summary>The authentication token, or null without a login.</summary>
    public string? Token { get; init; }

    public required Keyspace Keyspace { get; init; }

    public required int Clients { get; init; }

    public required int Connections { get; init; }

    public required TimeSpan Warmup { get; init; }

    public required TimeSpan Duration { get; init; }

    public required int ValueBytes { get; init; }

    public required int Keys { get; init; }

    /// <summary>The fraction of requests that are gets, from 0 to 1. The rest are puts.</summary>
    public required double ReadFraction { get; init; }

    public required bool IsSerializable { get; init; }

    /// <summary>Whether an earlier run has already written the keys to read.</summary>
    public bool DoKeysExist { get; init; }
}
