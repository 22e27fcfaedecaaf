using System.Net;
using System.Net.Sockets;

namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>
/// A set of <c>aq vote</c> processes that discover each other by broadcast on loopback. Each network has its own UDP port, which
/// isolates the tests from each other.
/// </summary>
internal sealed class VotingNetwork : IAsyncDisposable
{
    public const string Broadcast = "127.255.255.255";

    /// <summary>The value for <c>--lost</c>. With the default, even a brief stall would cause a new master to be elected.</summary>
    public const string Lost = "4s";

    /// <summary>
    /// The first node's discovery window is short because it has no peers to discover. Later nodes need enough time to find the first
    /// node before they elect themselves, even on a busy machine.
    /// </summary>
    private const string FirstWindow = "700ms";
    private const string LaterWindow = "5s";

    private readonly List<VotingMember> _members = [];
    private readonly int _basePort = FreePorts.BasePort();

    /// <summary>Whether the test itself starts the first node.</summary>
    public bool HasExternalFirstNode { get; init; }

    public int BroadcastPort { get; } = FreePort.Udp();

    /// <summary>The TCP port of a node. Numbers start at 1.</summary>
    public int Port(int number) => _basePort + number;

    public VotingMember Start(string? name, int port, params IEnumerable<string> options)
    {
        string[] nameOption = name is null ? [] : ["-n", name];
        var process = CliProcess.Start(
            ["vote", "127.0.0.1", $"{port}", Broadcast, $"{BroadcastPort}", "--lost", Lost,
            "--discovery-window", _members.Count == 0 && !HasExternalFirstNode ? FirstWindow : LaterWindow, .. nameOption, .. options]);
        var member = new VotingMember(name ?? "", process);
        _members.Add(member);
        return member;
    }

    /// <summary>Starts nodes one after the other, so that their start times are in this order.</summary>
    public async Task<VotingMember[]> StartInOrderAsync(IEnumerable<string> names, params IEnumerable<string> options)
    {
        var started = new List<VotingMember>();
        foreach (var name in names)
        {
            started.Add(Start(name, Port(_members.Count + 1), options));
            await started[^1].Process.WaitForOutputAsync("is listening on");
        }

        return [.. started];
    }

    public void SendBroadcast(byte[] datagram)
    {
        using var socket = new UdpClient { EnableBroadcast = true };
        socket.Send(datagram, new IPEndPoint(IPAddress.Parse(Broadcast), BroadcastPort));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var member in _members) await member.Process.DisposeAsync();
    }
}

/// <summary>An <c>aq vote</c> process.</summary>
internal sealed record VotingMember(string Name, CliProcess Process)
{
    /// <summary>Waits until the node reports the given master.</summary>
    public Task WaitForMasterAsync(string master) => Poll.UntilAsync(
        $"{Name} sets {master} as new master", () => Master == master, Process.ToString);

    /// <summary>The last reported master. Null if there is none.</summary>
    public string? Master => Process.Output.Split('\n')
        .Select(line => line.Split(" set ") is [_, var rest] && rest.Contains(" as new master", StringComparison.Ordinal)
            ? rest[..rest.IndexOf(" as new master", StringComparison.Ordinal)]
            : null)
        .LastOrDefault(found => found is not null);

    public async Task KillAsync()
    {
        Process.Kill();
        await Process.WaitForExitAsync();
    }

    public async Task LeaveAsync()
    {
        Process.Type("q");
        (await Process.WaitForExitAsync()).ShouldBe(0, Process.ToString());
    }
}
