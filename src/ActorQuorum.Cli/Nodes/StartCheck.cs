using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Loading;
using ActorQuorum.Hosting;
using ActorQuorum.Node.Backups;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.RoleScripting;
using ActorQuorum.Server;
using ActorQuorum.Voting;
using Serilog.Extensions.Logging;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// A dry run of a node's startup for <c>aq config check</c>. It performs all validation that needs neither a port nor the data directory.
/// </summary>
internal static class StartCheck
{
    /// <summary>Returns the reasons why <c>aq run</c> would reject these settings.</summary>
    public static async Task<List<string>> FindProblemsAsync(NodeOptions options)
    {
        using var loggers = new SerilogLoggerFactory(Serilog.Core.Logger.None);
        List<string> problems = [];
        await TryAsync(Task.Run(() => RoleScripts.Check(options.Roles)));
        if (options.Election.Protocol == ElectionProtocol.Constant)
        {
            var voting = VotingNodeOptions.From(options);
            await TryAsync(Task.Run(() => VotingStartup.Check(voting)));
            var system = VotingStartup.DescribeSystem(voting, new(voting.ListenAddress, voting.Port), loggers);
            await TryAsync(NodeSystem.CheckAsync(system));
        }
        else
        {
            var system = ProductionEnvironment.CreateSystemOptions(options, ClusterIdentity.Create(options), loggers);
            await TryAsync(NodeSystem.CheckAsync(system));
            await TryAsync(Task.Run(() => EtcdServer.CheckCertificates(options)));
            await TryAsync(BackupSettingsValidator.CheckAsync(options, TimeProvider.System));
            problems.AddRange(FindSharedPorts(options, system.Listen ?? system.Address));
        }

        return problems;

        async Task TryAsync(Task step)
        {
            try
            {
                await step;
            }
            catch (UnusableScriptException e)
            {
                problems.Add($"roles.{e.Message}");
            }
            catch (ArgumentException e)
            {
                problems.Add(VotingProcess.GetMessage(e));
            }
            catch (Exception e) when (e is ConfigurationException or IOException or UnauthorizedAccessException)
            {
                problems.Add(e.Message);
            }
        }
    }

    /// <summary>
    /// Returns the TLS problems that a node would report after its start, such as expired certificates. Call this only if
    /// <see cref="FindProblemsAsync"/> found nothing.
    /// </summary>
    public static IEnumerable<string> FindTlsFaults(NodeOptions options)
    {
        var peer = options.Members.FirstOrDefault(member => member.Name == options.Name)?.PeerAddress;
        var host = HostAndPort.TryParse(peer ?? "")?.Host ?? "0.0.0.0";
        var peers = AkkaSection.HasTls(options.Akka) ? PeerTls.ReadSettings(options.Akka.GetConfig(PeerTls.Section), host) : null;
        var clients = options.Election.Protocol == ElectionProtocol.Constant ? null : options.Server.Tls?.ToPortSettings();
        foreach (var settings in new[] { clients, peers }.OfType<PortTlsSettings>())
        {
            using var port = new PortTls(settings, static _ => { }, TimeProvider.System);
            port.LoadSavedRevocationLists(options.DataDirectory);
            foreach (var fault in port.Faults) yield return $"{fault.Description} {fault.Remedy}";
            foreach (var end in port.Loaded.Expirations.Where(end => end.Time < DateTimeOffset.UtcNow))
                yield return $"The certificate in {end.File.Name} expired at {end.Time:u}. Put a renewed one into {end.File.Path}.";
        }
    }

    /// <summary>Finds listeners that share a port, which would make a real start fail.</summary>
    private static IEnumerable<string> FindSharedPorts(NodeOptions options, HostAndPort peer)
    {
        var server = options.Server;
        var clients = server.ListenAddresses.DefaultIfEmpty(options.Members.Single(member => member.Name == options.Name).ClientAddress);
        string[] others = [.. clients.Distinct(), .. server.MonitoringAddresses.Distinct(), server.AdminAddress ?? ""];
        List<HostAndPort> taken = [peer];
        foreach (var address in others.Select(HostAndPort.TryParse).OfType<HostAndPort>())
        {
            if (taken.Exists(other => Overlap(address, other)))
                yield return $"{address} is used twice: give peers, clients, monitoring and server.admin-address different ports.";
            taken.Add(address);
        }
    }

    /// <summary>Whether two listeners conflict. A wildcard address conflicts with a specific address only on Linux.</summary>
    private static bool Overlap(HostAndPort one, HostAndPort other) =>
        one.Port != 0 && one.Port == other.Port && one.HasIPv6 == other.HasIPv6
        && (one.Host == other.Host || (OperatingSystem.IsLinux() && (one.HasWildcard || other.HasWildcard)));
}
