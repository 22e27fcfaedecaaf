using System.Runtime.CompilerServices;
using ActorQuorum.Client;
using ActorQuorum.Scheduling;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.GenericHost;

/// <summary>Redirects the client of an application under test to the test's in-memory node or simulated cluster.</summary>
/// <remarks>
/// The node's address is passed both as a configuration setting and through an <see cref="AsyncLocal{T}"/>, because the application needs
/// the address before it builds its host, and may have cleared the host's configuration sources by then.
/// </remarks>
internal static class TestClusterOverride
{
    public const string Setting = "InMemoryQuorumAddress";

    /// <summary>Generous, because tests run on busy machines.</summary>
    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromMinutes(1);

    private static readonly AsyncLocal<StrongBox<string?>> s_address = new();

    /// <summary>
    /// Redirects applications that start in the current execution context to <paramref name="address"/>, until the returned action is
    /// called.
    /// </summary>
    public static Action Redirect(string address)
    {
        var announced = s_address.Value = new(address);
        return () => announced.Value = null;
    }

    public static QuorumClientOptions CreateClientOptions(string address) =>
        new() { Endpoints = [address], RequestTimeout = s_requestTimeout };

    /// <summary>
    /// Returns the client options for a test's in-memory node if there is one, and otherwise the application's own options from
    /// <paramref name="read"/>.
    /// </summary>
    /// <remarks>The simulator replaces the endpoints later, so a simulated host starts even without a valid connection string.</remarks>
    public static QuorumClientOptions ResolveOptions(Func<QuorumClientOptions> read, IConfiguration? configuration = null)
    {
        // The ambient context is a client network only inside the TestKit's deterministic simulator.
        if (SchedulingContext.Ambient is not { } simulator || simulator is not IClientNetwork)
            return FindClientOptions(configuration) ?? read();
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

    public static QuorumClientOptions? FindClientOptions(IConfiguration? configuration = null) =>
        (configuration?[Setting] ?? s_address.Value?.Value) is { } address ? CreateClientOptions(address) : null;
}
