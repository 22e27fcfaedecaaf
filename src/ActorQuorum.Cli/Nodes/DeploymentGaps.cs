using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Loading;
using ActorQuorum.Platform;
using ActorQuorum.RoleScripting;
using ActorQuorum.Tls;
using Akka.Configuration;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Lets <c>aq config check</c> validate a configuration that is meant for another machine. Missing certificate files, missing scripts and
/// peer connections without TLS become warnings instead of errors, because the deployment may still supply them. <c>--strict</c> skips this
/// class.
/// </summary>
internal static class DeploymentGaps
{
    private static readonly string[] s_peerFiles = ["certificate.path", "certificate.key", "authority.path", "revocation-list"];

    /// <summary>These settings are invalid without TLS, so they must be cleared when TLS is turned off.</summary>
    private static readonly string[] s_peerRules = ["min-version", "cipher-suites", "allowed-common-names", "allowed-hostnames"];

    /// <summary>
    /// Adds a warning for each missing or unusable file, and for unprotected peer connections. Returns the settings with the affected
    /// features turned off, so that the rest can be validated.
    /// </summary>
    public static NodeOptions DowngradeToWarnings(NodeOptions options, List<string> warnings)
    {
        var tls = options.Server.Tls;
        (string, string?)[] certificates =
            [("certificate", tls?.Certificate), ("key", tls?.Key), ("authority", tls?.Authority), ("revocation-list", tls?.RevocationList)];
        if (LacksFile(warnings, "server.tls", certificates, path => ValidateReadable(path, tls?.Password)))
            options = options with { Server = options.Server with { Tls = null } };

        (string, string?)[] scripts = [("on-leader", options.Roles.OnLeader), ("on-follower", options.Roles.OnFollower)];
        if (LacksFile(warnings, "roles", scripts, ScriptCheck.ValidateUsable))
            options = options with { Roles = options.Roles with { OnLeader = null, OnFollower = null } };

        if (LacksFile(warnings, "backup", [("command", options.Backup.Command)], ScriptCheck.ValidateUsable))
            options = options with { Backup = options.Backup with { Command = null } };

        const string PeerTls = "akka.remote.socket.tls";
        var peerFiles = s_peerFiles.Select(key => (key, (string?)options.Akka.GetString($"{PeerTls}.{key}", null)));
        var peerPassword = options.Akka.GetString($"{PeerTls}.certificate.password", null);
        if (LacksFile(warnings, PeerTls, peerFiles, path => ValidateReadable(path, peerPassword)))
        {
            var noFiles = string.Concat(s_peerFiles.Concat(s_peerRules).Select(key => $"{PeerTls}.{key} = \"\"\n"));
            var withoutTls = ConfigurationFactory.ParseString($"{noFiles}{AkkaSection.TlsKey} = off").WithFallback(options.Akka);
            options = options with { Akka = withoutTls, HasInsecurePeers = options.HasInsecurePeers || AkkaSection.HasTls(options.Akka) };
        }

        if (FindUnprotectedPeerAddress(options) is not { } address) return options;
        warnings.Add($"peers need TLS at {address}, unless it is loopback: set {AkkaSection.TlsKey}, or peers.insecure.");
        return options with { HasInsecurePeers = true };
    }

    /// <summary>
    /// Returns the peer address if it is neither loopback nor protected by TLS, and otherwise null. Host names are not resolved, because
    /// the configuration may be meant for another machine.
    /// </summary>
    private static string? FindUnprotectedPeerAddress(NodeOptions options)
    {
        var address = options.Election.Protocol == ElectionProtocol.Constant
            ? options.Discovery.Listen
            : options.PeerListenAddress ?? options.Members.FirstOrDefault(member => member.Name == options.Name)?.PeerAddress;
        if (address is null || options.HasInsecurePeers || AkkaSection.HasTls(options.Akka)) return null;
        return HostAndPort.Parse(address).HasLoopback ? null : address;
    }

    private static bool LacksFile(
        List<string> warnings, string section, IEnumerable<(string Key, string? Path)> files, Func<string, string?> validate)
    {
        var before = warnings.Count;
        foreach (var (key, path) in files)
        {
            if (string.IsNullOrEmpty(path)) continue;
            var problem = File.Exists(path) ? validate(path) : "does not exist on this machine.";
            if (problem is not null) warnings.Add($"{section}.{key}: {Path.GetFullPath(path)} {problem}");
        }

        return warnings.Count > before;
    }

    private static string? ValidateReadable(string path, string? password)
    {
        try
        {
            File.OpenHandle(path).Dispose();
            return string.IsNullOrEmpty(password) && CertificateFile.IsEncrypted(path) ? "needs a password, which is not set here." : null;
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException)
        {
            return "cannot be read by this user.";
        }
    }
}
