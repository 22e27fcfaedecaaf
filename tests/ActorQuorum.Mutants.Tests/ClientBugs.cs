using System.Collections.Immutable;
using ActorQuorum.ClientSimulation;
using ActorQuorum.Mutants.Tests.Compilation;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that only the run with the real client and the real services can find.</summary>
public sealed class ClientBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Client = "src/ActorQuorum.Client/";
    private const string Locks = "src/ActorQuorum.Abstractions/Locks/";
    private const int MaxSeeds = 200;

    private static readonly (string Guarantee, Mutant Bug)[] Cases =
    [
        Bug("client repeats a write without its number", "WritesHappenOnce", 17,
            new(Client + "Calls/RetriedWrites.cs", "start(node, options.WithHeaders(metadata))", "start(node, options)")),
        Bug("resumed watch repeats its last revision", "WatchesMissNothing", 1,
            new(Client + "Calls/WatchProtocol.cs", "1 + (response", "(response")),
        Bug("resumed watch skips a revision", "WatchesMissNothing", 1,
            new(Client + "Calls/WatchProtocol.cs", "1 + (response", "2 + (response")),
        Bug("holder learns of its loss too late", "HoldersKeepTheirCount", 8,
            new(Locks + "RenewedLease.cs", "_lost.CancelAfter(GetTimeUntil(LostAfter));", "_lost.CancelAfter(GetTimeUntil(2));")),
        Bug("waiter of a semaphore admits itself one place early", "HoldersKeepTheirCount", 2,
            new(Locks + "SharedQueue.cs", ".Keys?.Count < sharing.MaxHolders", ".Keys?.Count <= sharing.MaxHolders")),
        Bug("try joins the queue", "FreeLocksAreTaken", 1, new(Locks + "ImmediateJoin.cs", "var race = 0", "var race = MaxRaces")),
        Bug("connection without a leader is kept", "ClientsFindTheQuorum", 5,
            new(Client + "Calls/EndpointHealth.cs", "endpoint.Link.Replace(generation);", "")),
        Bug("stuck call gets no copy", "ClientsFindTheQuorum", 1,
            new(Client + "Calls/WatchedCalls.cs", "else if (endpoints.TryBeginCopy())", "else if (calls.Count == 0)")),
        Bug("read fails after a proxy's 503", "ClientsFindTheQuorum", 1,
            new(Client + "Calls/CallFailedException.cs", "|| Status?.StatusCode == StatusCode.Unavailable", "")),
        Bug("password read only once", "ClientsFindTheQuorum", 7,
            new(Client + "Calls/Login.cs", """_credentials = new() { Name = user, Password = now.Password ?? "" };""", "{ }")),
        Bug("renewal gives up after one slow attempt", "LocksAreKept", 2,
            new(Locks + "RenewedLease.cs", "if (!TryRenew(sentAt)) return;",
                "if (_time.GetElapsedTime(sentAt).TotalSeconds > 1 || !TryRenew(sentAt)) return;")),
        Bug("silent watch is trusted", "CurrentCopiesAreFresh", 1,
            new(Client + "Watches/WatchStream.cs", "isSilent = _pulse.IsSilent;", "")),
        Bug("each attempt gets the whole timeout", "CallsEndInTime", 52,
            new(Client + "Calls/EndpointGroup.cs", "request.Start, request.Deadline.Remaining", "request.Start, request.Deadline.Timeout")),
    ];

    private static readonly ImmutableArray<Mutant> All = [.. Cases.Select(known => known.Bug)];

    private readonly ITestOutputHelper _output = output;

    public static TheoryData<string> Names => GetNames(All);

    /// <summary>The search begins at a seed that is known to find the bug.</summary>
    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string name)
    {
        var (guarantee, bug) = Cases.Single(known => known.Bug.Name == name);
        var build = MutantBuild.For(bug);
        var seed = Enumerable.Range((int)bug.FirstSeed, MaxSeeds).FirstOrDefault(seed => Execute(build, (ulong)seed).Violated == guarantee);

        seed.ShouldBePositive($"{MaxSeeds} seeds missed this bug");
        _output.WriteLine($"{name}: seed {seed}");
        var control = Execute(build with { Number = 0 }, (ulong)seed);
        control.Violated.ShouldBeNull(control.Report);
    }

    [Fact]
    public void The_same_seed_gives_the_same_run()
    {
        var build = MutantBuild.For(new("no bug"));
        Execute(build, seed: 3).ShouldBe(Execute(build, seed: 3));
    }

    private static (string? Violated, string Report) Execute(MutantBuild build, ulong seed)
    {
        var run = build.Context.LoadFromAssemblyName(typeof(ClientRun).Assembly.GetName()).GetType(typeof(ClientRun).FullName!)!;
        ActiveBug.Number = build.Number;
        try
        {
            return ((string?, string))run.GetMethod(nameof(ClientRun.Execute))!.Invoke(null, [seed])!;
        }
        finally
        {
            ActiveBug.Number = 0;
        }
    }

    private static (string, Mutant) Bug(string name, string guarantee, ulong seed, Edit edit) =>
        (guarantee, new(name, edit) { FirstSeed = seed });
}
