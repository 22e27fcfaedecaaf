using System.Runtime.CompilerServices;
using ActorQuorum.Client;
using ActorQuorum.Scheduling;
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

    /// <summary>Returns the settings of a host's client: those of a test's in-memory node, or else the application's own.</summary>
    /// <remarks>The simulator replaces the addresses later, so a simulated host also starts without a usable connection string.</remarks>
    public static QuorumClientOptions Choose(Func<QuorumClientOptions> read, IConfiguration? configuration = null)
    {
        if (SchedulingContext.Ambient is not { } simulator || simulator is not IClientNetwork) return FindClient(configuration) ?? read();
        try
        {
            if (read() is { Endpoints.Count: > 0 } configured) return configured;
        }
        catch (ArgumentException error)
        {
            simulator.Note($"uses the default client options: {error.Message}");
        }

        return new() { Endpoints = ["simulated:2379"] };
    }

    public static QuorumClientOptions? FindClient(IConfiguration? configuration = null) =>
        (configuration?[Setting] ?? s_address.Value?.Value) is { } address ? CreateClient(address) : null;
}
