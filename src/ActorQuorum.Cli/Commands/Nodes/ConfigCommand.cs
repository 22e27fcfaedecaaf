using System.CommandLine;
using System.Net;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Loading;
using ActorQuorum.Platform;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary><c>config check</c>: validates a node's settings, and prints them with their sources.</summary>
internal static class ConfigCommand
{
    public static Command Build()
    {
        var configuration = new ConfigurationOptions();
        var changed = new Option<bool>("--changed") { Description = "Omit the keys that have their default." };
        var output = new OutputOption(OutputFormat.Simple);
        var check = new DocumentedCommand(
            "check",
            "Checks a node's configuration, and prints each setting and where it came from. Passwords are hidden. Nothing is started.",
            "aq config check -c config/n1.conf",
            "aq config check -c appsettings.json --changed");
        configuration.AddTo(check);
        check.Add(changed);
        check.Add(output.Option);
        check.SetAction(parsed =>
        {
            var options = configuration.Load(parsed);
            var settings = EffectiveSettings.List(configuration.GetSources(parsed), options);
            SettingsOutput.Print(
                [.. settings.Where(s => !parsed.GetValue(changed) || s.Source != EffectiveSettings.Default)], output.GetValue(parsed));
            foreach (var warning in options.Warnings.Concat(FindMissingFiles(options))) ErrorLine.Write(warning);
            if (FindOpenPeerAddress(options) is { } address)
                ErrorLine.Write($"peers need TLS at {address}, unless it is loopback: set {AkkaSection.TlsKey}, or peers.insecure.");
            return ExitCode.Ok;
        });
        return new DocumentedCommand("config", "Checks a node's configuration.", "aq config check -c config/n1.conf") { check };
    }

    /// <summary>Names are not resolved, because the configuration may be meant for another machine.</summary>
    private static string? FindOpenPeerAddress(NodeOptions options)
    {
        var address = options.Election.Protocol == ElectionProtocol.Constant
            ? options.Discovery.Listen
            : options.PeerListenAddress ?? options.Members.FirstOrDefault(member => member.Name == options.Name)?.PeerAddress;
        if (address is null || options.HasInsecurePeers || AkkaSection.HasTls(options.Akka)) return null;
        var host = HostAndPort.Parse(address).Host;
        return host == "localhost" || (IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip)) ? null : address;
    }

    /// <summary>These are only warnings, because the configuration may be meant for another machine.</summary>
    private static IEnumerable<string> FindMissingFiles(NodeOptions options)
    {
        string[] peerKeys = ["certificate.path", "certificate.key", "authority.path"];
        (string Key, string? Path)[] files =
        [
            ("server.tls.certificate", options.Server.Tls?.Certificate),
            ("server.tls.key", options.Server.Tls?.Key),
            ("server.tls.authority", options.Server.Tls?.Authority),
            ("roles.on-leader", options.Roles.OnLeader),
            ("roles.on-follower", options.Roles.OnFollower),
            .. peerKeys.Select(key => $"akka.remote.socket.tls.{key}").Select(key => (key, (string?)options.Akka.GetString(key, null))),
        ];
        return files.Where(file => !string.IsNullOrEmpty(file.Path) && !File.Exists(file.Path))
            .Select(file => $"{file.Key}: {Path.GetFullPath(file.Path!)} does not exist on this machine.");
    }
}
