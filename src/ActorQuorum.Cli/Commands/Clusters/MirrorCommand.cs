using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Mirrors;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq mirror</c>: copies the keys of a running cluster into an empty one and then replicates its changes, like <c>etcdctl
/// make-mirror</c>. Progress is saved in a state file so that the command can resume, and <c>--finish</c> verifies the copy and ends the
/// mirror.
/// </summary>
internal static class MirrorCommand
{
    public static Command Build()
    {
        var command = new DocumentedCommand(
            "mirror",
            "Copies the keys of a running cluster to an empty one, and keeps them in sync. Either cluster can be etcd or ActorQuorum. The "
            + "mirror runs until you press Ctrl-C, and resumes when you run the same command again.",
            "aq mirror --from 10.0.0.1:2379 --to 10.0.1.1:2391",
            "aq mirror --from 10.0.0.1:2379 --to 10.0.1.1:2391 --finish");
        var from = new SideOptions(command, "--from", "source");
        var to = new SideOptions(command, "--to", "target");
        var file = Add(command, "--state", "FILE", "The file that records the progress [default: mirror.state].");
        var finish = new Option<bool>("--finish")
        {
            Description = "Copy the remaining changes, verify that both clusters have the same keys, copy the leases, and end the mirror.",
        };
        var withoutSource = new Option<bool>("--without-source")
        {
            Description = "Use with --finish: end the mirror with the keys that the target already has, as when the source is lost.",
        };
        var continueFrom = new Option<long?>("--continue-from")
        {
            Description = "Resume a mirror that has stopped at this revision because it cannot rule out a restore of the source.",
            HelpName = "REVISION",
        };
        var timeout = new DurationOption("--timeout", "How long to retry requests to a cluster", TimeSpan.FromMinutes(1));
        command.Add(finish);
        command.Add(withoutSource);
        command.Add(continueFrom);
        command.Add(timeout);
        command.SetAction(async (parsed, stop) =>
        {
            if (parsed.GetValue(withoutSource) && !parsed.GetValue(finish))
                throw CommandFailedException.Usage("--without-source needs --finish.");
            using var source = from.Connect(parsed, timeout.GetValue(parsed), stop);
            using var target = to.Connect(parsed, timeout.GetValue(parsed), stop);
            try
            {
                var path = parsed.GetValue(file) is [_, ..] given ? given : "mirror.state";
                using var state = new MirrorState(path, (await target.ReadHeaderAsync()).ClusterId, to.ListAddresses(parsed));

                // The confirmation names a revision, so that it has no later effect if it stays in the command line of a service.
                var isConfirmed = !state.IsNew && parsed.GetValue(continueFrom) == state.Revision;
                if (state.EndedAt != 0) ReportEnded(state, parsed.GetValue(finish));
                else if (parsed.GetValue(withoutSource)) await FinishWithoutSourceAsync(target, state);
                else await RunAsync(source, target, state, parsed.GetValue(finish), isConfirmed, stop);
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                if (parsed.GetValue(finish))
                    throw new CommandFailedException("interrupted before the target was verified. Run the command again.");
            }
            catch (Exception e) when (e.IsIOError)
            {
                throw new CommandFailedException($"{e.Message} Check --state, and that no other mirror is running.", e);
            }
        });
        return command;
    }

    /// <summary>
    /// Reports that the mirror has already finished. It never writes to the target, because a supervisor may restart the command at any
    /// time.
    /// </summary>
    private static void ReportEnded(MirrorState state, bool shouldFinish)
    {
        var text = $"this mirror has finished at revision {state.Revision} of the source, and does not copy later changes. To mirror "
            + "again, use an empty target and a new --state.";
        if (!shouldFinish) throw new CommandFailedException(text);
        Console.WriteLine($"Nothing to do: {text}");
    }

    private static async Task FinishWithoutSourceAsync(MirrorSide target, MirrorState state)
    {
        if (state.IsNew) throw CommandFailedException.Usage($"{state.Path} is missing. Pass the --state of the mirror.");
        using var leaseRecords = new LeaseRecordFile($"{state.Path}.leases");
        await new MirrorFinish(target, new(target, state), state, leaseRecords).FinishWithoutSourceAsync();
    }

    private static async Task RunAsync(
        MirrorSide source, MirrorSide target, MirrorState state, bool shouldFinish, bool isConfirmed, CancellationToken stop)
    {
        if (state.IsNew) state.Source = (await source.ReadHeaderAsync()).ClusterId;

        // Separate clusters can have the same ID, because it is derived from their configured names.
        if (state.Source == state.Target && await target.IsSameClusterAsync(source))
            throw CommandFailedException.Usage("--from and --to are the same cluster.");
        var writer = new TargetWriter(target, state);
        await writer.StartAsync(isConfirmed);

        using var leaseRecords = new LeaseRecordFile($"{state.Path}.leases");
        var copier = new KeyCopier(source, target, writer, state, leaseRecords);
        var history = new SourceHistoryCheck(source, target, state, isConfirmed);
        source.CheckPageAsync = history.CheckPageAsync;
        if (shouldFinish) await new MirrorFinish(target, writer, state, leaseRecords).FinishAsync(source, copier, history);
        else await new MirrorFollower(source, target, writer, state, copier, history).FollowAsync(stop);
    }

    private static Option<string?> Add(Command command, string name, string value, string description, bool isRequired = false)
    {
        var option = new Option<string?>(name) { Description = description, HelpName = value, Required = isRequired };
        command.Add(option);
        return option;
    }

    /// <summary>
    /// The connection options of the source or the target. They ignore environment variables such as <c>AQ_USER</c>, so that one cluster
    /// never receives the other's password.
    /// </summary>
    private sealed class SideOptions(Command command, string name, string side)
    {
        private readonly Option<string?> _endpoints = Add(command, name, "HOST:PORT,...", $"The {side}'s endpoints.", isRequired: true);
        private readonly Option<string?> _user = Add(command, $"{name}-user", "NAME[:PASSWORD]", $"The login for the {side}.");
        private readonly Option<string?> _authority = Add(command, $"{name}-cacert", "FILE", $"The {side}'s CA certificate.");
        private readonly Option<string?> _certificate = Add(command, $"{name}-cert", "FILE", $"The client certificate for the {side}.");
        private readonly Option<string?> _key = Add(command, $"{name}-key", "FILE", $"The private key of {name}-cert.");

        public string[] ListAddresses(ParseResult parsed) => parsed.GetValue(_endpoints)!.Split(',', StringSplitOptions.TrimEntries);

        public MirrorSide Connect(ParseResult parsed, TimeSpan timeout, CancellationToken stop)
        {
            var names = new TlsSettingNames(_authority.Name, _certificate.Name, _key.Name);
            try
            {
                var addresses = EndpointList.Parse(name, parsed.GetValue(_endpoints)!);
                var tls = TlsClient.Read(parsed.GetValue(_authority), parsed.GetValue(_certificate), parsed.GetValue(_key), names);
                var login = parsed.GetValue(_user) is { } user ? Login.Parse(user) : null;
                var home = new HomeCluster();

                // The second session limits the response size, for paged reads. Both share one HomeCluster, which pins the cluster ID.
                return new(name, Open(maxResponseBytes: null), Open(MirrorSide.MaxPageBytes), timeout, stop);

                Session Open(int? maxResponseBytes) =>
                    new([.. addresses.Select(address => new Endpoint(address, login, tls, names, maxResponseBytes))], home: home);
            }
            catch (ArgumentException e)
            {
                throw CommandFailedException.Usage(e.Message, e);
            }
        }
    }
}
