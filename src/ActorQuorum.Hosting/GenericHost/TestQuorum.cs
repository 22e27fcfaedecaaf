using System.Diagnostics;
using ActorQuorum.Client;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Tells a program under test the address of the test's node. It is a setting of the host, because only those reach a program before it
/// builds its host, and so before it reads its live settings.
/// </summary>
internal static class TestQuorum
{
    public const string Setting = "InMemoryQuorumAddress";

    /// <summary>Tests run on busy machines.</summary>
    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether a tool such as WebApplicationFactory runs the program. It listens for the host, and adds its settings only when the program
    /// builds that.
    /// </summary>
    public static bool IsHostIntercepted()
    {
        using var hosting = new DiagnosticListener("Microsoft.Extensions.Hosting");
        return hosting.IsEnabled();
    }

    public static QuorumClientOptions CreateClient(string address) => new() { Endpoints = [address], RequestTimeout = s_requestTimeout };

    public static QuorumClientOptions? FindClient(IConfiguration configuration) =>
        configuration[Setting] is { } address ? CreateClient(address) : null;
}
