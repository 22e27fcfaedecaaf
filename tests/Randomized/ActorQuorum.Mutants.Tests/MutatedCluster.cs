using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.Mutants.Tests;

internal sealed record Finding(ulong Seed, string Guarantee, string Message);

/// <summary>Runs the simulator with a bug. The types come from another load context, so this class uses reflection.</summary>
internal sealed class MutatedCluster
{
    private readonly Type _optionsType;
    private readonly Type _runType;
    private readonly Mutant _mutant;
    private readonly MutantBuild _build;

    public MutatedCluster(Mutant mutant)
    {
        _build = MutantBuild.For(mutant);
        var testKit = _build.Context.LoadFromAssemblyName(new("ActorQuorum.TestKit"));
        var simulation = mutant.UsesConstantElection ? "ActorQuorum.TestKit.Voting.VotingSimulation" : "ActorQuorum.TestKit.Simulation";
        _optionsType = testKit.GetType(simulation + "Options", throwOnError: true)!;
        var run = mutant switch
        {
            { FillsStore: true } => "ActorQuorum.Tests.Models.FullStoreRun",
            { UnderPressure: true } => "ActorQuorum.Proofs.Pressure.PressureRun",
            { HasSickMembers: true } => "ActorQuorum.Proofs.SickMinorities.DegradedMinorityRun",
            { HasOperator: true } => "ActorQuorum.Proofs.JournalOperators.JournalOperatorRun",
            { HasSeveralClusters: true } => "ActorQuorum.Proofs.JournalClusters.JournalClustersRun",
            _ => simulation + "Run",
        };

        // Load the test assembly by its path. Its name would resolve to the default context, whose assemblies have no bug.
        var scenarios = mutant.FillsStore
            ? _build.Context.LoadFromAssemblyPath(typeof(FullStoreRunTests).Assembly.Location)
            : _build.Context.LoadFromAssemblyName(new("ActorQuorum.Proofs"));
        _runType = testKit.GetType(run) ?? scenarios.GetType(run, throwOnError: true)!;
        _mutant = mutant;
    }

    /// <summary>Returns the failure from a seed that fails, or null if all seeds pass.</summary>
    public Finding? FindBug(int seeds)
    {
        if (Shortcuts.Seeds.TryGetValue(_mutant.Name, out var known) && RunSeed(known) is { } quick) return quick;
        for (var seed = _mutant.FirstSeed; seed < _mutant.FirstSeed + (ulong)seeds; seed++)
            if (RunSeed(seed) is { } finding)
                return finding;
        return null;
    }

    private Finding? RunSeed(ulong seed)
    {
        ActiveBug.Number = _build.Number;

        // Outside the try block, so that an outdated option or fault name is not mistaken for a detected bug.
        var options = CreateOptions(seed);
        try
        {
            Execute(options);
            return null;
        }
        catch (Exception exception)
        {
            var guarantee = exception.GetType().GetProperty("Guarantee")?.GetValue(exception) as string ?? exception.GetType().Name;
            return new(seed, guarantee, exception.Message);
        }
    }

    /// <summary>Creates an immutable array of the fault enum defined in the mutant's load context.</summary>
    private object CreateFaults(ImmutableArray<string> names)
    {
        var arrayType = _optionsType.GetProperty("Faults")!.PropertyType;
        var kind = arrayType.GenericTypeArguments[0];
        var faults = Array.CreateInstance(kind, names.Length);
        for (var i = 0; i < names.Length; i++) faults.SetValue(Enum.Parse(kind, names[i]), i);
        return typeof(ImmutableCollectionsMarshal).GetMethod(nameof(ImmutableCollectionsMarshal.AsImmutableArray))!
            .MakeGenericMethod(kind)
            .Invoke(null, [faults])!;
    }

    private object CreateOptions(ulong seed)
    {
        var options = Activator.CreateInstance(_optionsType)!;
        _optionsType.GetProperty("Seed")!.SetValue(options, seed);
        _optionsType.GetProperty("Nodes")!.SetValue(options, _mutant.Nodes);
        _optionsType.GetProperty("Duration")!.SetValue(options, TimeSpan.FromSeconds(_mutant.Seconds));
        if (!_mutant.Faults.IsEmpty) _optionsType.GetProperty("Faults")!.SetValue(options, CreateFaults(_mutant.Faults));
        if (!_mutant.UsesConstantElection)
        {
            _optionsType.GetProperty("Changes")!.SetValue(options, _mutant.Changes);
            _optionsType.GetProperty("Compacts")!.SetValue(options, _mutant.Compacts);
            _optionsType.GetProperty("Snapshots")!.SetValue(options, _mutant.Snapshots);
            _optionsType.GetProperty("Leases")!.SetValue(options, _mutant.Leases);
            _optionsType.GetProperty("Upgrades", BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(options, _mutant.Upgrades);
            _optionsType.GetProperty("ValueFiles", BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(options, _mutant.ValueFiles);
            _optionsType.GetProperty("IndexFiles", BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(options, false);
            if (_mutant.OperationsPerSecond is { } rate) _optionsType.GetProperty("OperationsPerSecond")!.SetValue(options, rate);
            foreach (var name in _mutant.Options)
                _optionsType.GetProperty(name, BindingFlags.Instance | BindingFlags.NonPublic)!.SetValue(options, true);
        }

        return options;
    }

    private object Execute(object options)
    {
        var run = Activator.CreateInstance(_runType, options)!;
        try
        {
            // Optional parameters get their default values.
            var execute = _runType.GetMethod("Execute")!;
            return execute.Invoke(run, [.. execute.GetParameters().Select(_ => Type.Missing)])!;
        }
        catch (TargetInvocationException exception)
        {
            ExceptionDispatchInfo.Throw(exception.InnerException!);
            throw;
        }
    }
}
