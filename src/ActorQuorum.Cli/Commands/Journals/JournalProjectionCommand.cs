using System.CommandLine;
using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary>
/// <c>aq journal projections</c>: lists, stops, rebuilds, resumes or removes projections. A projection is a handler in the application that
/// feeds journal events into a read model. Its offset and control state are stored in the cluster, so this command controls it by changing
/// that stored state.
/// </summary>
internal sealed class JournalProjectionCommand
{
    private const string DeletedEventsWarning =
        "Actors have deleted events of this journal. A rebuilt read model will lack them, so it is degraded until you accept that.";

    private static readonly TimeSpan s_stopTimeout = ProjectionSettings.StopGracePeriod + TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(200);

    private readonly OptionalArgument _name = new("name", "The projection's name.");
    private readonly Option<bool> _stop = new("--stop") { Description = "Stop its workers, and wait for their last batches." };
    private readonly Option<bool> _rebuild = new("--rebuild") { Description = "Restart from the first event. Run --stop first." };
    private readonly Option<bool> _continue = new("--continue") { Description = "Resume at its offset, and keep its read model as is." };
    private readonly Option<bool> _remove = new("--remove") { Description = "Stop it, and free the deleted events retained for it." };
    private readonly Confirmation _confirmation = new();

    private readonly Option<string?> _from = new("--from")
    {
        Description = "Resume after this offset, or with 'end' after the last event. This also works before the projection's first start.",
        HelpName = "OFFSET",
    };

    private readonly Option<string?> _skip = new("--skip")
    {
        Description = "Skip one event, given by its persistence ID and sequence number.", HelpName = "ID:NUMBER",
    };

    private readonly Option<string?> _tag = new("--tag")
    {
        Description = "With --rebuild, --from or --continue: the query is now this tag. Replicas with another query do no work.",
        HelpName = "TAG",
    };

    private readonly Option<bool> _allEvents = new("--all-events") { Description = "Like --tag, for a query of all events." };

    public DocumentedCommand Build()
    {
        var command = new DocumentedCommand(
            "projections",
            "Lists projections, or stops, rebuilds or resumes one. The list shows each projection's lag and latest error. "
            + "The application can keep running during any of these actions.",
            "aq journal projections", "aq journal projections deposits --stop", "aq journal projections deposits --rebuild",
            "aq journal projections deposits --skip alice:7")
        {
            _name, _stop, _rebuild, _from, _continue, _tag, _allEvents, _skip, _remove, _confirmation.Option,
        };
        return new JournalOptions(OutputFormat.Table) { WarnsIfEmpty = true }.Attach(command, RunAsync);
    }

    private static CommandFailedException UsageError(string problem) => new(ExitCode.Usage, problem);

    /// <summary>
    /// Requests a stop, and waits until the application's processes (its replicas) report in every cluster that no worker is running.
    /// </summary>
    private static async Task StopAsync(ProjectionAdmin admin, string name)
    {
        await admin.StopAsync(name, default);
        for (var waited = TimeSpan.Zero; !(await admin.ReadAsync(name, default)).All(each => each.IsIdle); waited += s_pollInterval)
        {
            if (waited > s_stopTimeout)
            {
                throw new CommandFailedException(
                    ExitCode.OutcomeUnknown,
                    "the stop request is stored, but no replica has confirmed it. If no replica is running, you can continue. "
                    + "Otherwise a handler hangs: stop its replica.");
            }

            await Task.Delay(s_pollInterval);
        }
    }

    private async Task RunAsync(ParseResult parsed, OpenJournal journal)
    {
        var admin = new ProjectionAdmin(journal.Router);
        var name = parsed.GetValue(_name);
        var actions = new[] { _stop, _rebuild, _continue, _remove }.Count(parsed.GetValue)
            + new[] { _from, _skip }.Count(option => parsed.GetValue(option) is not null);
        if (actions > 1) throw UsageError("give only one of --stop, --rebuild, --from, --continue, --skip and --remove.");
        var resumes = parsed.GetValue(_rebuild) || parsed.GetValue(_continue) || parsed.GetValue(_from) is not null;
        if (GetQuery(parsed) is not null && !resumes) throw UsageError("--tag and --all-events need --rebuild, --from or --continue.");
        if (actions > 0 && name is null) throw UsageError("name the projection. `aq journal projections` lists them.");
        if (name is not null && !PersistenceKeys.IsName(name)) throw UsageError($"the projection's name: {PersistenceKeys.NameRule}.");

        var names = await admin.ListNamesAsync(default);
        if (name is not null && !names.Contains(name))
        {
            var unknown = $"journal '{journal.Router.Keys.Prefix}' has no projection '{name}'.";
            if (parsed.GetValue(_from) is null)
                throw new CommandFailedException($"the {unknown} Check the name, and --key-prefix.");
            ErrorLine.Write($"The {unknown} The offset will apply when an application adds this projection.");
        }

        if (actions > 0) await ExecuteActionAsync(parsed, admin, new(name!, journal.Router.Keys.Prefix));
        List<ProjectionReport> reports = [];
        foreach (var next in name is null ? names : [name]) reports.Add(await admin.DescribeAsync(next, default));
        if (name is null) reports.RemoveAll(report => report.Clusters.All(registration => registration.StopReason == StopReason.Removed));
        ProjectionOutput.Print(reports, journal.Format);
    }

    private QueryChoice? GetQuery(ParseResult parsed) => (parsed.GetValue(_tag), parsed.GetValue(_allEvents)) switch
    {
        (null, false) => null,
        (not null, true) => throw UsageError("give only one of --tag and --all-events."),
        var (tag, _) => new(tag),
    };

    private async Task ExecuteActionAsync(ParseResult parsed, ProjectionAdmin admin, OperatorAdvice advice)
    {
        var name = advice.Name;
        if (parsed.GetValue(_stop))
        {
            if (await admin.HasDeletedEventsAsync(default)) ErrorLine.Write(DeletedEventsWarning);
            await StopAsync(admin, name);
        }
        else if (parsed.GetValue(_remove))
        {
            _confirmation.Require(parsed, $"This stops '{name}', and frees the deleted events that it has not handled.");
            await admin.RemoveAsync(name, default);
        }
        else if (parsed.GetValue(_skip) is { } skipped)
        {
            var colon = skipped.LastIndexOf(':');
            if (colon < 0 || !long.TryParse(skipped[(colon + 1)..], CultureInfo.InvariantCulture, out var sequenceNr))
                throw UsageError("--skip needs a persistence ID and a sequence number, such as alice:7.");
            _confirmation.Require(parsed, $"The read model of '{name}' will lack this event.");
            await admin.SkipAsync(name, skipped[..colon], sequenceNr, default);
            ErrorLine.Write("The projection will skip the event at its next retry.");
        }
        else
        {
            // The remaining actions (--rebuild, --from and --continue) store an instruction that tells the workers where to resume.
            await admin.RequestResumeAsync(name, await ChooseTargetAsync(parsed, admin, advice), default, GetQuery(parsed));
        }
    }

    /// <summary>
    /// Returns the offset at which the projection should resume after <c>--rebuild</c> or <c>--from</c>, or null for <c>--continue</c>.
    /// Asks for confirmation first.
    /// </summary>
    private async Task<JournalPosition?> ChooseTargetAsync(ParseResult parsed, ProjectionAdmin admin, OperatorAdvice advice)
    {
        if (parsed.GetValue(_continue))
        {
            _confirmation.Require(
                parsed, "The read model stays as it is, even if it contains lost events or lacks some. It also gets all imported events.");
            return null;
        }

        var text = parsed.GetValue(_from)?.Trim();
        var position = text == "end" ? await admin.FindEndAsync(default) : JournalPosition.Parse(text ?? "0");
        if (position is null) throw UsageError("--from needs 'end', or an offset from `aq journal show`.");
        if (position.Slices == SliceRange.All && position.Offsets.All(offset => offset == 0)) position = JournalPosition.Start;

        // The operator prepares the read model for the new offset, for example by emptying it. A worker that is still running would add
        // events to it that are then replayed. Resuming at the end replays nothing, so it needs no check.
        if (text != "end" && (await admin.ReadAsync(advice.Name, default)).Any(registration => registration.MayBeWorking))
        {
            throw new CommandFailedException(
                $"the projection may be running. Run `{advice.Command} --stop`, prepare its read model, and retry.");
        }

        if (text != "end" && await admin.HasDeletedEventsAsync(default)) ErrorLine.Write(DeletedEventsWarning);
        _confirmation.Require(parsed, position == JournalPosition.Start
            ? "The handler will receive all stored events again. Empty the read model now, unless the handler is idempotent."
            : "The read model must contain exactly the events up to this offset.");
        return position;
    }
}
