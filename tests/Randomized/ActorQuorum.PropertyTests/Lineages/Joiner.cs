using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.TestKit.Processes;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.Lineages;

/// <summary>
/// Implements <c>cluster.join</c> over the simulated network, because <c>ClusterJoiner</c> needs sockets and local files. The real client
/// chooses the cluster.
/// </summary>
internal static class Joiner
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(10);

    public static bool IsNeeded(Machine machine)
    {
        var directory = machine.Directory;
        return machine.JoinAddresses.Count > 0
            && (!directory.Disk.ListIfExists(directory.Options.DataDirectory).Contains(IdentityFile.Name)
                || UnusedDirectory.IsResetAndEmpty(directory.Disk, directory.Options));
    }

    /// <summary>Starts a process that asks for the members. It passes null to <paramref name="ended"/> if the node cannot join.</summary>
    public static SimulatedProcess Start(Datacenter datacenter, Machine machine, Action<ClusterJoin?> ended)
    {
        var program = datacenter.CreateProgram($"the joiner on {machine}");
        program.Start(async () =>
        {
            var join = await TryFindAsync(datacenter, machine, program.Process);
            datacenter.Host.Simulation.After(TimeSpan.Zero, () =>
            {
                if (!program.Process.IsStopped) ended(join);
            });
        });
        return program.Process;
    }

    private static async Task<ClusterJoin?> TryFindAsync(Datacenter datacenter, Machine machine, SimulatedProcess process)
    {
        var link = datacenter.GetLink(machine);
        var endpoints = machine.JoinAddresses.Select(other => new Endpoint(Datacenter.GetEndpoint(other), null, null, channels: Connect));
        using var session = new Session([.. endpoints], home: new() { AcceptsForks = true });
        var method = EtcdMethods.Encoded("Cluster", "MemberList");
        var request = new MemberListRequest { Linearizable = true }.ToByteString();
        try
        {
            var response = MemberListResponse.Parser.ParseFrom(await session.Runner.CallAsync(
                (node, call) => node.Calls.AsyncUnaryCall(method, null, call, request), CallRules.Read(s_timeout), CancellationToken.None));
            var members = response.Members.Select(member =>
                new MemberInfo(new(member.ID), member.Name, $"{member.Name}:1", $"{member.Name}:2") { IsLearner = member.IsLearner });
            return ClusterJoin.Find(machine.Directory.Options, response.Header.ClusterId, [.. members]);
        }
        catch (Exception error) when (error is CallFailedException or InvalidOperationException)
        {
            return null;
        }

        IChannel Connect(string address, TokenSource? tokens, ClusterHeaderSource header) =>
            new SimulatedChannel(datacenter.Router, link, () => process, address, tokens, header);
    }
}
