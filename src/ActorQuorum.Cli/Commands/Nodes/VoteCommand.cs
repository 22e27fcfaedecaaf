using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.RoleScripting;
using ActorQuorum.Voting;
using Akka.Configuration;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary>
/// <c>aq vote</c>: runs one node of the broadcast election, configured only by command-line arguments. In that election, nodes find each
/// other by UDP broadcast and choose one master, without Raft or a store.
/// </summary>
internal static class VoteCommand
{
    private static readonly VotingNodeOptions Defaults = new();

    private static readonly Argument<string> Address = new("ADDRESS")
    {
        Description = "The address to listen on for other nodes. 0.0.0.0 means all addresses.",
        DefaultValueFactory = _ => Defaults.ListenAddress,
    };

    private static readonly Argument<int> Port = new("PORT")
    {
        Description = "The TCP port to listen on. If it is in use, the next free port is used.",
        DefaultValueFactory = _ => Defaults.Port,
        CustomParser = ParsePort,
    };

    private static readonly Argument<string> BroadcastAddress = new("BROADCAST-ADDRESS")
    {
        Description = "The UDP broadcast address for finding other nodes.", DefaultValueFactory = _ => Defaults.BroadcastAddress,
    };

    private static readonly Argument<int> BroadcastPort = new("BROADCAST-PORT")
    {
        Description = "The UDP port for broadcasts, the same on all nodes.",
        DefaultValueFactory = _ => Defaults.BroadcastPort,
        CustomParser = ParsePort,
    };

    private static readonly Option<string?> Name = new("--name", "-n")
    {
        Description = "The name of the node, which must be unique [default: the name of the machine and the port].", HelpName = "NAME",
    };

    private static readonly Option<string> Cluster = new("--cluster")
    {
        Description = "The name of the cluster. Other clusters are ignored.",
        HelpName = "NAME",
        DefaultValueFactory = _ => Defaults.ClusterName,
    };

    private static readonly Option<bool> Debug = new("--debug", "-d") { Description = "Also log debug messages." };

    private static readonly Option<string?> MasterScript = new("--master-script", "-m")
    {
        Description = "A program to run when this node becomes the master.", HelpName = "FILE",
    };

    private static readonly Option<string?> SlaveScript = new("--slave-script", "-s")
    {
        Description = "A program to run when this node becomes a slave, or stops being the master for another reason.", HelpName = "FILE",
    };

    private static readonly DurationOption ScriptTimeout =
        new("--script-timeout", "How long a script may run before it is killed", new RoleOptions().Timeout);

    private static readonly Option<bool> ByPort = new("--use-port-instead-of-life-time")
    {
        Description = "Choose the node with the lowest port as master, not the one that started first. Use the same setting on all nodes.",
    };

    private static readonly Option<string> Minority = new("--on-minority")
    {
        Description = "The reaction to losing the majority: exit with code 4, or wait and rejoin when a majority is available again.",
        HelpName = "exit|wait", DefaultValueFactory = _ => "exit",
    };

    private static readonly DurationOption DiscoveryWindow =
        new("--discovery-window", "How long a new node looks for peers before it can become the master", Defaults.Election.DiscoveryWindow);

    private static readonly DurationOption LostTimeout = new(
        "--lost",
        "How long a node can be silent before it is considered lost. If the master has a longer value, its followers use that value",
        Defaults.Election.Lost,
        min: Defaults.Election.Lost,
        max: TimeSpan.FromMinutes(2));

    private static readonly Option<string?> Advertise = new("--advertise")
    {
        Description = "The address that other nodes connect to [default: the address of the interface that reaches BROADCAST-ADDRESS].",
        HelpName = "ADDRESS",
    };

    private static readonly Option<string?> DataDirectory = new("--data-dir")
    {
        Description = "The directory in which to store the epoch [default: it is kept only in memory].", HelpName = "DIR",
    };

    private static readonly Option<string?> CaCertificate = new("--cacert")
    {
        Description = "The certificate of the CA that signs the nodes' certificates. Only nodes with a certificate from this CA can join.",
        HelpName = "FILE",
    };

    private static readonly Option<string?> Certificate = new("--cert")
    {
        Description = "The certificate of this node.", HelpName = "FILE",
    };

    private static readonly Option<string?> Key = new("--key") { Description = "The private key of the certificate.", HelpName = "FILE" };

    private static readonly Option<bool> Insecure = new("--insecure")
    {
        Description = "Accept nodes of other machines without certificates. Anyone who can reach the port can then join the election.",
    };

    // Hidden aliases, for compatibility with similar systems.
    private static readonly Option<string?> MasterScriptAlias = new("--masterScript", "--master_script") { Hidden = true };
    private static readonly Option<string?> SlaveScriptAlias = new("--slaveScript", "--slave_script") { Hidden = true };
    private static readonly Option<bool> ByPortAlias = new("--use_port_instead_of_life_time") { Hidden = true };

    public static Command Build()
    {
        Minority.AcceptOnlyFromAmong("exit", "wait");
        var command = new DocumentedCommand(
            "vote",
            "Elects one master among the machines of a network (broadcast election). The nodes find each other by UDP broadcast, and need "
            + "no member list. Press q to leave gracefully. Ctrl-C or SIGTERM stops the node immediately, and the other nodes then "
            + "consider it lost.",
            "aq vote --cacert certs/ca.crt --cert certs/db1.crt --key certs/db1.key -n db1",
            "aq vote 0.0.0.0 8080 255.255.255.255 5595 --insecure -m ./take-address.sh -s ./drop-address.sh",
            "aq vote 127.0.0.1 8080 127.255.255.255      # several nodes on one machine, for a test",
            "aq vote --insecure --on-minority wait --cluster lab")
        {
            Address, Port, BroadcastAddress, BroadcastPort, Name, Cluster, Debug, MasterScript, SlaveScript, ScriptTimeout,
            ByPort, Minority, DiscoveryWindow, LostTimeout, Advertise, DataDirectory, CaCertificate, Certificate, Key, Insecure,
            MasterScriptAlias, SlaveScriptAlias, ByPortAlias,
        };
        command.SetAction(async (parsed, _) =>
        {
            foreach (var setting in EnvironmentSettings.Read(EnvironmentSettings.GetVariables()))
                ErrorLine.Write($"vote ignores {setting.Origin}. To use settings, start `aq run --set election.protocol=constant`.");
            try
            {
                return await VotingProcess.RunAsync(CreateOptions(parsed), new LoggingOptions(), parsed.GetValue(Debug));
            }
            catch (InsecurePeersException e)
            {
                // The transport's own message names settings, which this command ignores.
                throw CommandFailedException.Usage(
                    $"anyone who can reach {parsed.GetValue(Address)} could join the election. Pass --cacert, --cert and --key "
                    + "(`aq certs` creates the files), or --insecure if only your nodes can reach this port.",
                    e);
            }
        });
        return command;
    }

    private static VotingNodeOptions CreateOptions(ParseResult parsed) => new()
    {
        Name = parsed.GetValue(Name),
        ClusterName = parsed.GetValue(Cluster)!,
        ListenAddress = parsed.GetValue(Address)!,
        Port = parsed.GetValue(Port),
        AdvertisedAddress = parsed.GetValue(Advertise),
        BroadcastAddress = parsed.GetValue(BroadcastAddress)!,
        BroadcastPort = parsed.GetValue(BroadcastPort),
        DataDirectory = parsed.GetValue(DataDirectory),
        Roles = CreateRoleOptions(parsed),
        Akka = CreateTlsConfig(parsed),
        HasInsecurePeers = parsed.GetValue(Insecure),
        Election = Defaults.Election with
        {
            Metric = parsed.GetValue(ByPort) || parsed.GetValue(ByPortAlias) ? VotingMetric.Port : VotingMetric.BirthTime,
            OnMinority = parsed.GetValue(Minority) == "wait" ? OnMinority.Wait : OnMinority.Exit,
            DiscoveryWindow = DiscoveryWindow.GetValue(parsed),
            Lost = LostTimeout.GetValue(parsed),

            // StopActing is how long an isolated master keeps its role. It scales with --lost, so that the master always steps down before
            // the other nodes can replace it.
            StopActing = Defaults.Election.StopActing * (LostTimeout.GetValue(parsed) / Defaults.Election.Lost),
        },
    };

    /// <summary>Returns Akka's settings for TLS, or null without certificates.</summary>
    private static Config? CreateTlsConfig(ParseResult parsed)
    {
        var authority = parsed.GetValue(CaCertificate);
        var certificate = parsed.GetValue(Certificate);
        var key = parsed.GetValue(Key);
        if (authority is null && certificate is null && key is null) return null;
        if (authority is null || certificate is null)
            throw CommandFailedException.Usage("TLS needs both --cacert and --cert.");
        return ConfigurationFactory.ParseString(
            $$"""
            akka.remote.socket.tls {
              enabled = on
              certificate { path = {{HoconText.Quote(certificate)}}, key = {{HoconText.Quote(key ?? "")}} }
              authority.path = {{HoconText.Quote(authority)}}
            }
            """);
    }

    /// <summary>
    /// Validates the role scripts (the programs that run when the node becomes master or slave) here, so that errors refer to command-line
    /// options instead of configuration keys.
    /// </summary>
    private static RoleOptions CreateRoleOptions(ParseResult parsed) => new()
    {
        OnLeader = RoleScript.Create("--master-script", parsed.GetValue(MasterScript) ?? parsed.GetValue(MasterScriptAlias))?.Path,
        OnFollower = RoleScript.Create("--slave-script", parsed.GetValue(SlaveScript) ?? parsed.GetValue(SlaveScriptAlias))?.Path,
        Timeout = ScriptTimeout.GetValue(parsed),
    };

    private static int ParsePort(ArgumentResult result)
    {
        if (int.TryParse(result.Tokens[0].Value, NumberStyles.None, CultureInfo.InvariantCulture, out var port)
            && port is > 0 and <= ushort.MaxValue)
            return port;
        result.AddError($"{result.Argument.Name} '{result.Tokens[0].Value}' is not a port: pass a number from 1 to {ushort.MaxValue}.");
        return 0;
    }
}
