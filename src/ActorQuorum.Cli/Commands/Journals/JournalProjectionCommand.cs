using System.CommandLine;
using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Projections;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Cli.Commands.Journals;

/// <summary><c>journal projections</c>: lists projections, and sets their positions.</summary>
internal sealed class JournalProjectionCommand
{
    private const string DeletedEvents = "Actors have deleted events of this journal. A rebuilt view will lack them.";

    private static readonly TimeSpan s_stopPatience = ProjectionPlan.Grace + TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_pollPause = TimeSpan.FromMilliseconds(200);

    private readonly Argument<string?> _name = new("name") { Description = "One projection.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<bool> _stop = new("--stop") { Description = "Stop its workers, and wait for their last batches." };
    private readonly Option<bool> _rebuild = new("--rebuild") { Description = "Begin again with the first event. It must have stopped." };
    private readonly Option<bool> _continue = new("--continue") { Description = "Go on from its position, and accept its view as it is." };
    private readonly Option<bool> _remove = new("--remove") { Description = "Keep no more deleted events for it." };
    private readonly Confirmation _confirmation = new();

    private readonly Option<string?> _from = new("--from")
    {
        Description = "Go on after this offset, or with 'end' after all events. The projection can be new.", HelpName = "OFFSET",
    };

    private readonly Option<string?> _skip = new("--skip")
    {
        Description = "Leave out one event, given by its persistence id and sequence number.", HelpName = "ID:NUMBER",
    };

    public DocumentedCommand Build()
    {
        var command = new DocumentedCommand(
            "projections", "Lists the projections with their lag and error, or sets the position of one. The programs can keep running.",
            "aq journal projections", "aq journal projections deposits --stop", "aq journal projections deposits --rebuild",
            "aq journal projections deposits --skip alice:7")
        {
            _name, _stop, _rebuild, _from, _continue, _skip, _remove, _confirmation.Option,
        };
        return new JournalOptions(OutputFormat.Table) { NotesEmptyJournal = true }.Attach(command, RunAsync);
    }

    private static CommandFailedException Misuse(string problem) => new(ExitCode.Usage, problem);

    private static async Task StopAsync(ProjectionAdmin admin, string name)
    {
        await admin.StopAsync(name, default);
        for (var waited = TimeSpan.Zero; !(await admin.ReadAsync(name, default)).All(stored => stored.IsIdle); waited += s_pollPause)
        {
            if (waited > s_stopPatience)
            {
                throw new CommandFailedException(
                    ExitCode.OutcomeUnknown,
                    "the stop is stored, but no program has confirmed it. If none runs, go on. Otherwise a handler hangs, or a program "
                    + "is older than version 0.12: stop that program.");
            }

            await Task.Delay(s_pollPause);
        }
    }

    private async Task RunAsync(ParseResult parsed, OpenJournal journal)
    {
        var admin = new ProjectionAdmin(journal.Router);
        var name = parsed.GetValue(_name);
        var actions = new[] { _stop, _rebuild, _continue, _remove }.Count(parsed.GetValue)
            + new[] { _from, _skip }.Count(option => parsed.GetValue(option) is not null);
        if (actions > 1) throw Misuse("give only one of --stop, --rebuild, --from, --continue, --skip and --remove.");
        if (actions > 0 && name is null) throw Misuse("name the projection. `aq journal projections` lists them.");
        if (name is not null && !PersistenceKeys.IsName(name)) throw Misuse($"the projection's name: {PersistenceKeys.NameRule}.");

        var names = await admin.ListNamesAsync(default);
        if (name is not null && !names.Contains(name))
        {
            var unknown = $"journal '{journal.Router.Keys.Prefix}' has no projection '{name}'.";
            if (parsed.GetValue(_from) is null)
                throw new CommandFailedException(ExitCode.Failed, $"the {unknown} Check the name, and --key-prefix.");
            ErrorLine.Write($"The {unknown} The position is for a program that adds it.");
        }

        if (actions > 0) await ActAsync(parsed, admin, new(name!, journal.Router.Keys.Prefix));
        List<ProjectionReport> reports = [];
        foreach (var next in name is null ? names : [name]) reports.Add(await admin.DescribeAsync(next, default));
        if (name is null) reports.RemoveAll(report => report.Clusters.All(stored => stored.Halt == Halt.Removed));
        ProjectionOutput.Print(reports, journal.Format);
    }

    private async Task ActAsync(ParseResult parsed, ProjectionAdmin admin, Remedies projection)
    {
        var name = projection.Name;
        if (parsed.GetValue(_stop))
        {
            if (await admin.HasDeletedEventsAsync(default)) ErrorLine.Write(DeletedEvents);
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
                throw Misuse("--skip needs a persistence id and a sequence number, such as alice:7.");
            _confirmation.Require(parsed, $"The view of '{name}' will lack this event.");
            await admin.SkipAsync(name, skipped[..colon], sequenceNr, default);
            ErrorLine.Write("The projection leaves the event out at its next attempt.");
        }
        else
        {
            await admin.OrderAsync(name, await ChooseTargetAsync(parsed, admin, projection), default);
        }
    }

    private async Task<JournalPosition?> ChooseTargetAsync(ParseResult parsed, ProjectionAdmin admin, Remedies projection)
    {
        if (parsed.GetValue(_continue))
        {
            _confirmation.Require(parsed, "The view stays as it is, with any lost or missing events. It also gets all imported ones.");
            return null;
        }

        var text = parsed.GetValue(_from)?.Trim();
        var position = text == "end" ? await admin.FindEndAsync(default) : JournalPosition.Parse(text ?? "0");
        if (position is null) throw Misuse("--from needs 'end', or an offset from `aq journal show`.");
        if (position.Slices == SliceRange.All && position.Offsets.All(offset => offset == 0)) position = JournalPosition.Start;

        // A worker that runs would write into the prepared view, which would then get those events twice.
        if (text != "end" && (await admin.ReadAsync(projection.Name, default)).Any(stored => stored.MayBeWorking))
        {
            throw new CommandFailedException(
                ExitCode.Failed, $"the projection may be running. Run `{projection.Command} --stop`, prepare its view, and try again.");
        }

        if (text != "end" && await admin.HasDeletedEventsAsync(default)) ErrorLine.Write(DeletedEvents);
        _confirmation.Require(parsed, position == JournalPosition.Start
            ? "The handler gets all stored events again. Empty the view now, unless it ignores repeated events."
            : "The view must have exactly the events up to this offset.");
        return position;
    }
}
