using System.Collections.Immutable;
using System.Reflection;
using ActorQuorum.Tests.Models;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that a comparison with a model must find within the few seeds that CI runs of it.</summary>
public sealed class ModelBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Rules = "src/ActorQuorum/StateMachine/Auth/AccessRules.cs";
    private const string Watches = "src/Client/ActorQuorum.Client/Watches/";
    private const int MaxSeeds = 4;

    private static readonly Model s_access =
        new(new AccessControlTests().Only_permitted_requests_are_served, "a forbidden request is not denied");

    private static readonly Model s_watches =
        new(new ResumedWatchTests().A_resumed_watch_neither_skips_nor_repeats_a_change, "skips or repeats a change");

    private static readonly (Model Model, Mutant Bug)[] Cases =
    [
        (s_access, new("read-only user writes a journal", new Edit(Rules, "&& IsPermitted(KeyAccess.Write, keys)", ""))),
        (s_access, new("every user calls a processor",
            new Edit("src/ActorQuorum/StateMachine/OutcomeCommands.cs", "AccessRules.CheckRoot(", "AccessRules.CheckUser("))),
        (s_watches, new("resumed watch jumps ahead to the revision of its confirmation",
            new Edit(Watches + "WatchStream.cs", "_heartbeat.OnWatchCreated();",
                "_heartbeat.OnWatchCreated(); watch.NextRevision = WatchProtocol.GetNextRevision(response);"))),
        (s_watches, new("resumed watch jumps ahead to a progress notification for other watches",
            new Edit(Watches + "NodeWatches.cs", "watch.Id <= _lastConfirmedId", "watch.Id > 0"))),
    ];

    private static readonly ImmutableArray<Mutant> All = [.. Cases.Select(known => known.Bug)];

    private readonly ITestOutputHelper _output = output;

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_model_finds_the_bug(string name)
    {
        var (model, bug) = Cases.Single(known => known.Bug.Name == name);
        var build = MutantBuild.For(bug);
        var (seed, error) = Enumerable.Range(1, MaxSeeds).Select(seed => (seed, Error: Execute(build, model.Test.Method, seed)))
            .FirstOrDefault(run => run.Error is not null);

        error.ShouldNotBeNull($"{MaxSeeds} seeds missed this bug").Message.ShouldContain(model.Violation);
        _output.WriteLine($"{name}: seed {seed}\n{error.Message}");
        Execute(build with { Number = 0 }, model.Test.Method, seed).ShouldBeNull();
    }

    /// <summary>Runs a copy of the test that is loaded into the build's context, and so uses the assemblies with the bug.</summary>
    private static Exception? Execute(MutantBuild build, MethodInfo test, int seed)
    {
        var type = build.Context.LoadFromAssemblyPath(test.Module.Assembly.Location).GetType(test.DeclaringType!.FullName!)!;
        var run = type.GetMethod(test.Name)!.CreateDelegate<Action<int>>(Activator.CreateInstance(type));
        ActiveBug.Number = build.Number;
        var error = Record.Exception(() => run(seed));
        ActiveBug.Number = 0;
        return error;
    }

    /// <summary>A test that takes a seed, and a part of the message with which it reports the bugs.</summary>
    private sealed record Model(Action<int> Test, string Violation);
}
