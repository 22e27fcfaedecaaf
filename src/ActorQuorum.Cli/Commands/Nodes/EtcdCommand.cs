using System.CommandLine;
using ActorQuorum.Cli.EtcdFlags;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Cli.Output;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Loading;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Joining;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Server.Etcd;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary>
/// <c>aq etcd</c>: runs one node from etcd's flags, environment variables or YAML file, so that it can replace the etcd binary in an
/// existing deployment.
/// </summary>
internal static class EtcdCommand
{
    public const string Name = "etcd";

    public static Command Build()
    {
        var flags = new Argument<string[]>("FLAGS") { Description = "etcd's flags.", Arity = ArgumentArity.ZeroOrMore };
        var check = new Option<bool>("--check") { Description = "Print the equivalent settings without starting the node." };
        var command = new DocumentedCommand(
            Name,
            "Runs one node from etcd's flags, environment variables or YAML file. The command reports each flag that it ignores, and "
            + "rejects flags that would change a guarantee.",
            "aq etcd --data-dir data/one --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379",
            "aq etcd --config-file etcd.conf.yml --check")
        {
            HasOwnFlags = true,
        };
        command.Add(flags);
        command.Add(check);
        command.SetAction((parsed, _) => RunAsync(parsed.GetValue(flags) ?? [], parsed.GetValue(check)));
        return command;
    }

    /// <summary>
    /// Translates the flags into the node's settings, with a warning for each ignored flag. ActorQuorum's own environment variables
    /// override the flags.
    /// </summary>
    /// <exception cref="ConfigurationException">A flag is unknown, invalid or rejected.</exception>
    public static (NodeOptions Options, SettingSources Sources) Load(FlagSet flags, IReadOnlyDictionary<string, string> variables)
    {
        var translation = FlagTranslation.Of(flags);
        var sources = new SettingSources
        {
            Layers = [translation.Settings, BitnamiScripts.GetSettings(variables), EnvironmentSettings.Read(variables)],
            VariableNames = [.. variables.Keys],
        };
        var options = NodeOptionsReader.Load(sources) with { ReportsClientAddress = true };

        // The flag --client-cert-auth enables remote administration, because it guarantees that every client has a certificate. An
        // environment variable can break that guarantee by allowing plaintext or making certificates optional, so remote administration is
        // then disabled again.
        if (options.Server.Tls is { AllowsPlain: true } or not { ClientCertificates: ClientCertificates.Required }
            && flags["client-cert-auth"] is { IsOn: true })
            options = options with { Server = options.Server with { AllowsRemoteAdministration = false } };

        // As in etcd, the --initial-* flags apply only to the first start. Afterwards the identity stored in the data directory wins. The
        // state "existing" therefore makes the node join only if it has no stored identity, or has other members but no data yet.
        var stored = StoredIdentity.Find(options);
        if (stored is not null) options = ApplyStoredIdentity(options, stored, flags);
        var state = flags["initial-cluster-state"];
        var joins = state?.Text == "existing" && (stored is null || (options.Members.Count > 1 && IsUnused(options)));
        var addresses = options.JoinAddresses.Count > 0 || !joins ? options.JoinAddresses : translation.JoinAddresses;
        if (joins && addresses.Count == 0) throw state!.Error("is existing, but --initial-cluster has no other member to join.");
        return (options with { JoinAddresses = addresses, Warnings = [.. flags.Notices, .. options.Warnings] }, sources);
    }

    private static NodeOptions ApplyStoredIdentity(NodeOptions options, IdentityFile stored, FlagSet flags)
    {
        // An operator usually restores a single etcd node with only --data-dir, which stores etcd's default name. The deployment then
        // starts the node with its usual --name, and that mismatch must not prevent the start.
        if (StoredIdentity.Rename(options, stored, EtcdDefaults.Name, EtcdDefaults.Token) is { } renamed)
        {
            if (renamed.Name != options.Name) flags.Ignore(flags["name"], $"the data directory belongs to the member {renamed.Name}");
            return renamed;
        }

        var kept = StoredIdentity.KeepIdentity(options, stored);
        if (kept.KeptIdentity is not null && NodeIdentityResolver.FindPreviousJoin(new LocalFileSystem(), options) is null)
        {
            flags.AddNotice("ignores --initial-cluster and its token, because they differ from the values in the data directory. "
                + "A restored cluster elects no leader until it has started once with the values that were used to restore it.");
        }

        return kept;
    }

    /// <summary>
    /// Whether the data directory has no data, although the node may have started before with <c>--initial-cluster-state=new</c>.
    /// </summary>
    private static bool IsUnused(NodeOptions options)
    {
        try
        {
            return StoredIdentity.IsUnused(options);
        }
        catch (Exception e) when (e.IsIOError)
        {
            // The node reports the error when it starts. Ignoring it here lets --check work while a node is running.
            return false;
        }
    }

    private static async Task<int> RunAsync(string[] arguments, bool onlyChecks)
    {
        if (!onlyChecks) SocketThreads.HandleInline();
        var variables = EnvironmentSettings.GetVariables();
        var flags = new FlagSet(arguments, BitnamiScripts.WithoutPassword(variables));
        if (flags["version"] is { IsOn: true })
        {
            Console.WriteLine($"etcd Version: {EtcdVersion.Api}\nActorQuorum Version: {ProductVersion.Text}");
            return ExitCode.Ok;
        }

        var (options, sources) = Load(flags, variables);

        // Write the warnings to standard error, so that they appear at every log level and even if the start fails.
        foreach (var warning in options.Warnings) ErrorLine.Write(warning);
        if (onlyChecks)
        {
            SettingsOutput.Print(
                [.. EffectiveSettings.List(sources, options).Where(s => s.Source != EffectiveSettings.Default)], OutputFormat.Simple);
            return ExitCode.Ok;
        }

        var others = options.JoinAddresses is [_, ..] configured ? configured : FlagTranslation.Of(flags).JoinAddresses;

        // The startup scripts of Bitnami's etcd image wait for a report of the node's membership.
        if (BitnamiScripts.AreInUse(variables)) _ = BitnamiScripts.ReportMembershipAsync(options with { JoinAddresses = others });
        try
        {
            options = await ClusterJoinCheck.PrepareAsync(options with { Warnings = [] }, rejectsInitialMember: false);
        }
        catch (CommandFailedException e) when (e.ExitCode == ExitCode.NoQuorum)
        {
            throw new CommandFailedException(
                e.ExitCode, $"{e.Message} If those are not the members' client addresses, set ACTORQUORUM__CLUSTER__JOIN.", e);
        }

        return await RaftRun.RunAsync(options, debug: false, belongsToCluster: false);
    }
}
