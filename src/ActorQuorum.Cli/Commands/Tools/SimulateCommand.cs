using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Simulations;
using ActorQuorum.Platform.Files;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit.Voting;
using Spectre.Console;

namespace ActorQuorum.Cli.Commands.Tools;

/// <summary>
/// <c>aq simulate</c>: deterministic simulation testing from the command line. It runs whole clusters in virtual time with injected faults,
/// one run per seed, and prints how to replay a seed that violates an invariant.
/// </summary>
internal static class SimulateCommand
{
    private const int DefaultVotingNodes = 5;

    private static readonly TimeSpan RedrawInterval = TimeSpan.FromMilliseconds(500);

    public static Command Build()
    {
        var seed = new Option<ulong?>("--seed") { Description = "Run only this seed.", HelpName = "N" };
        var seeds = new Option<string?>("--seeds") { Description = "The range of seeds to run [default: 1..100].", HelpName = "A..B" };
        var nodes = new Option<int?>("--nodes")
        {
            Description = $"The number of nodes: 1 to {RunSettings.MaxNodes}, or 1 to 100 for the broadcast election. By default, the "
                + $"seed chooses 1 to 5, and the broadcast election has {DefaultVotingNodes}.",
            HelpName = "N",
        };
        var duration = new DurationOption(
            "--duration", "How long to inject faults, in virtual time",
            RunSettings.Default.Duration, TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(24));
        var faults = new Option<string>("--faults")
        {
            Description = $"The faults to inject, separated by commas: {FaultNames.All}. Use none for no faults, or all, which includes "
                + "membership changes in even seeds and an upgrade in every third seed.",
            HelpName = "NAMES",
            DefaultValueFactory = _ => RunSettings.Default.Faults,
        };
        var protocol = new Option<string>("--protocol")
        {
            Description = "The election protocol: raft, or constant for the broadcast election.",
            HelpName = "NAME",
            DefaultValueFactory = _ => "raft",
        };
        protocol.AcceptOnlyFromAmong("raft", "constant");
        var runs = new Option<string>("--runs")
        {
            Description = "The Raft scenario to run for each seed: faults (random faults), pressure (a random load on three nodes with "
                + "small disks), all (faults and pressure), journal (a journal that grows to several clusters), or sick (lasting disk "
                + "faults on a minority). Only the faults scenario uses --nodes, --duration and --faults.",
            HelpName = "NAME",
            DefaultValueFactory = _ => "all",
        };
        runs.AcceptOnlyFromAmong("all", "faults", "pressure", "journal", "sick");
        var trace = new Option<string?>("--trace")
        {
            Description = "Write all events of the run to a file (only with one seed).", HelpName = "FILE",
        };
        var view = new Option<bool>("--view") { Description = "Replay a run in the browser. With --seeds, replay the first failure." };
        var command = new DocumentedCommand(
            "simulate",
            "Tests whole clusters in a deterministic simulation with fault injection. The simulation runs in virtual time under random "
            + "loads, and checks all guarantees at every step. To reproduce a failure, pass its seed.",
            "aq simulate --seeds 1..1000",
            "aq simulate --seed 42 --nodes 3 --faults crash,partition --trace run.txt",
            "aq simulate --seed 42 --view",
            "aq simulate --seed 42 --runs pressure",
            "aq simulate --protocol constant --seeds 1..1000")
        {
            seed, seeds, nodes, duration, faults, protocol, runs, trace, view,
        };
        command.SetAction((parsed, cancellationToken) =>
        {
            var range = ParseSeedRange(parsed.GetValue(seed), parsed.GetValue(seeds));
            var chosenRuns = parsed.GetValue(runs)!;
            if (chosenRuns is "pressure" or "journal" or "sick" && (parsed.GetValue(view) || parsed.GetValue(protocol) == "constant"))
            {
                throw CommandFailedException.Usage($"--runs {chosenRuns} cannot be combined with --view or --protocol constant.");
            }

            if (parsed.GetValue(protocol) == "constant")
            {
                if (parsed.GetValue(view))
                    throw CommandFailedException.Usage("--view shows Raft only: omit --protocol constant.");
                var voting = new VotingSimulationOptions
                {
                    Seed = range.First,
                    Nodes = NumberRange.Check("--nodes", parsed.GetValue(nodes) ?? DefaultVotingNodes, 1, 100),
                    Duration = duration.GetValue(parsed),
                    Faults = FaultNames.ParseVoting(parsed.GetValue(faults)!),
                };
                return RunVotingAsync(voting, parsed.GetValue(faults)!, range, parsed.GetValue(trace), cancellationToken);
            }

            var settings = new RunSettings(
                parsed.GetValue(nodes) is { } count ? NumberRange.Check("--nodes", count, 1, RunSettings.MaxNodes) : null,
                duration.GetValue(parsed),
                parsed.GetValue(faults)!);
            if (!parsed.GetValue(view)) return RunAsync(settings, chosenRuns, range, parsed.GetValue(trace), cancellationToken);
            if (parsed.GetValue(trace) is not null) throw CommandFailedException.Usage("pass --trace or --view, not both.");
            return parsed.GetValue(seeds) is null
                ? ReplaySession.RunAsync(parsed.GetValue(seed) is null ? "#/replay" : settings.GetReplayFragment(range.First))
                : ViewFailureAsync(settings, range, cancellationToken);
        });
        return command;
    }

    private static SeedRange ParseSeedRange(ulong? seed, string? seeds) => (seed, seeds) switch
    {
        (not null, not null) => throw CommandFailedException.Usage("pass --seed or --seeds, not both."),
        ({ } one, null) => new(one, one),
        (null, { } many) => SeedRange.Parse(many),
        _ => new(1, 100),
    };

    private static async Task<int> RunAsync(
        RunSettings settings, string runs, SeedRange range, string? trace, CancellationToken cancellationToken)
    {
        using var file = OpenTrace(trace, range);
        if (runs == "journal") return await ReportAsync(new JournalBatch(file, range), () => "seeds of a growing journal");
        if (runs == "sick") return await ReportAsync(new SickMinorityBatch(file, range), () => "seeds with a sick minority");
        if (runs != "pressure")
        {
            var faults = new SimulationBatch(settings, file, range);
            var exitCode = await ReportAsync(faults, faults.DescribeProgress);
            if (runs == "faults" || exitCode != ExitCode.Ok) return exitCode;
        }

        return await ReportAsync(new PressureBatch(file, range), () => "seeds under pressure");

        async Task<int> ReportAsync(SeedSweep sweep, Func<string> describe)
        {
            await SweepAsync(sweep, describe, cancellationToken);
            return sweep.Report();
        }
    }

    private static async Task<int> ViewFailureAsync(RunSettings settings, SeedRange range, CancellationToken cancellationToken)
    {
        var batch = new SimulationBatch(settings, trace: null, range);
        await SweepAsync(batch, batch.DescribeProgress, cancellationToken);
        batch.Summarize();
        if (batch.Failed is not { } failed) return ExitCode.Ok;
        Console.WriteLine($"seed {failed.Seed} violated a guarantee: {failed.Reason}");
        await ReplaySession.RunAsync(settings.GetReplayFragment(failed.Seed));
        return ExitCode.Failed;
    }

    private static async Task<int> RunVotingAsync(
        VotingSimulationOptions template, string faults, SeedRange range, string? trace, CancellationToken cancellationToken)
    {
        using var file = OpenTrace(trace, range);
        var batch = new VotingBatch(template with { Trace = file }, faults, range);
        await batch.SweepAsync(cancellationToken);
        return batch.Report();
    }

    private static StreamWriter? OpenTrace(string? path, SeedRange range)
    {
        if (path is null) return null;
        if (range.Count > 1) throw CommandFailedException.Usage("--trace needs a single --seed.");
        try
        {
            return new(path) { NewLine = "\n" };
        }
        catch (Exception e) when (e.IsIOError)
        {
            throw new CommandFailedException($"cannot write the trace to {path}: {e.Message}", e);
        }
    }

    /// <summary>Runs all seeds of a batch, with a progress bar if the output is a terminal.</summary>
    private static async Task SweepAsync(SeedSweep sweep, Func<string> describe, CancellationToken cancellationToken)
    {
        var running = sweep.SweepAsync(cancellationToken);
        if (Console.IsOutputRedirected || sweep.Seeds.Count == 1)
        {
            await running;
            return;
        }

        await AnsiConsole.Progress()
            .Columns(new TaskDescriptionColumn(), new ProgressBarColumn(), new PercentageColumn(), new RemainingTimeColumn())
            .StartAsync(async progress =>
            {
                var bar = progress.AddTask("seeds", maxValue: sweep.Seeds.Count);
                while (!await running.EndsWithinAsync(RedrawInterval)) Update(bar);
                Update(bar);
                await running;
            });

        void Update(ProgressTask bar)
        {
            bar.Value = sweep.CompletedSeeds;
            bar.Description = describe();
        }
    }
}
