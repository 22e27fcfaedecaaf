using System.Runtime.CompilerServices;
using ActorQuorum.Client;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Tells a program under test the address of the test's node. The program needs it before it builds its host, and can have
/// dropped the host's settings by then. So the address also flows with the execution context that starts the program.
/// </summary>
internal static class TestQuorum
{
    public const string Setting = "InMemoryQuorumAddress";

    /// <summary>Tests run on busy machines.</summary>
    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromMinutes(1);

    private static readonly AsyncLocal<StrongBox<string?>> s_address = new();

    /// <summary>Replaces the cluster of the program that this context starts, until the returned action is called.</summary>
    public static Action Announce(string address)
    {
        var announced = s_address.Value = new(address);
        return () => announced.Value = null;
    }

    public static QuorumClientOptions CreateClient(string address) => new() { Endpoints = [address], RequestTimeout = s_requestTimeout };

    public static QuorumClientOptions? FindClient(IConfiguration? configuration = null) =>
        (configuration?[Setting] ?? s_address.Value?.Value) is { } address ? CreateClient(address) : null;
}
