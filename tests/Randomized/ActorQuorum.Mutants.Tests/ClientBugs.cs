using System.Collections.Immutable;
using ActorQuorum.ClientSimulation;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

/// <summary>Bugs that only the run with the real client and the real services can find.</summary>
public sealed class ClientBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Client = "src/Client/ActorQuorum.Client/";
    private const string Locks = "src/Client/ActorQuorum.Abstractions/Locks/";
    private const string Stores = "src/Client/ActorQuorum.Abstractions/Stores/";
    private const string Lease = Stores + "RenewedLease.cs";
    private const string Leadership = "src/Integrations/ActorQuorum.Hosting/GenericHost/LockLeadership.cs";
    private const int MaxSeeds = 200;

    private static readonly (string Guarantee, Mutant Bug)[] Cases =
    [
        Bug("client repeats a write without its number", "WritesHappenOnce", 30,
            new(Client + "Sessions/CallRunner.cs", "start(target, options.WithHeaders(metadata))", "start(target, options)")),
        Bug("resumed watch repeats its last revision", "WatchesMissNothing", 1,
            new(Client + "Calls/WatchProtocol.cs", "1 + (response", "(response")),
        Bug("resumed watch skips a revision", "WatchesMissNothing", 5,
            new(Client + "Calls/WatchProtocol.cs", "1 + (response", "2 + (response")),
        Bug("holder learns of its loss too late", "HoldersKeepTheirCount", 50,
            new(Lease, "_lost.CancelAfter(GetTimeUntil(LostAfter));", "_lost.CancelAfter(GetTimeUntil(2));")),
        Bug("waiter of a semaphore admits itself one place early", "HoldersKeepTheirCount", 11,
            new(Locks + "QueuePosition.cs", "sharing.CountFreeSlots(Blockers) > 0",
                "sharing.CountFreeSlots(Blockers) > (sharing.MaxHolders > 1 ? -1 : 0)")),
        Bug("connection without a leader is kept", "ClientsFindTheQuorum", 26,
            new(Client + "Calls/EndpointHealth.cs", "endpoint.Link.Replace(generation);", "")),
        Bug("stuck call gets no copy", "ClientsFindTheQuorum", 6,
            new(Client + "Sessions/SupervisedAttempt.cs", "&& session.TryBeginHedge()", "&& copies.Count < 0")),
        Bug("read fails after a proxy's 503", "ClientsFindTheQuorum", 21,
            new(Client + "Calls/CallFailedException.cs", "|| Status?.StatusCode == StatusCode.Unavailable", "")),
        Bug("password read only once", "ClientsFindTheQuorum", 11,
            new(Client + "Calls/Login.cs", """_credentials = new() { Name = user, Password = current.Password ?? "" };""", "{ }")),
        Bug("renewal gives up after one slow attempt", "LocksAreKept", 3,
            new(Lease, "if (!TryRenew(sentAt)) return;",
                "if (_time.GetElapsedTime(sentAt).TotalSeconds > 1 || !TryRenew(sentAt)) return;")),
        Bug("silent watch is trusted", "CurrentCopiesAreFresh", 3,
            new(Client + "Watches/WatchStream.cs", "isSilent = _heartbeat.IsSilent;", "")),
        Bug("each attempt gets the whole timeout", "CallsEndInTime", 58,
            new(Client + "Sessions/SupervisedAttempt.cs", "options), rules.Deadline.Remaining", "options), rules.Deadline.Timeout")),
        Bug("lease is renewed only by the pool", "LocksAreKept", 28,
            new(Stores + "FallbackLeaseRenewal.cs", "if (_probe.IsWaiting)", "if (_probe is null)")),
        Bug("loss of a lease is signalled by the pool", "LeadersNeverOverlap", 15,
            new(Lease,
                "_lost = new(Timeout.InfiniteTimeSpan, _deadlineTime);", "_lost = new(Timeout.InfiniteTimeSpan, time);")),
        Bug("copy trusts its watch after a blocked pool", "CurrentCopiesAreFresh", 15,
            new("src/Client/ActorQuorum.Abstractions/Copies/LocalCopy.cs", "> s_maxTickGap", "> 100 * s_maxTickGap")),
        Bug("leader service ignores the loss of its lock", "LeadersNeverOverlap", 2,
            new(Leadership, "CreateLinkedTokenSource(held.Lost, stop)", "CreateLinkedTokenSource(stop)")),
        Bug("host's stop waits for the quorum", "HostsStopInTime", 18,
            new(Leadership, "WaitAsync(store.Leases.LeaveTimeout,", "WaitAsync(TimeSpan.FromMinutes(1),")),
        Bug("try joins the queue", "FreeLocksAreTaken", 1, new(Locks + "NonBlockingLockJoin.cs",
            "var attempt = 0", "var attempt = MaxAttempts")),
        Bug("short wait ends behind a candidate that is leaving", "FreeLocksAreTaken", 23,
            new(Locks + "LockSession.cs", "if (!await queue.LeaveUnlessAdmittedAsync(waiter).AnyContext()) return false;",
                "await _store.DeleteAsync(waiter.Key.Memory, CancellationToken.None).AnyContext();")),
        Bug("client follows any cluster during an outage", "ClientsStayWithTheirCluster", 6,
            new(Client + "Calls/HomeCluster.cs", "if (!isOther || !MayChooseAnew || isHomeServing) return null;",
                "if (isOther && seen.Count == 1) return chosen; else if (!MayChooseAnew) return null;")),
        Bug("node accepts the calls for its twin", "ClientsStayWithTheirCluster", 12,
            new("src/Server/ActorQuorum.Services/Calls/ClusterRequirement.cs", "wanted.BootstrapId != core.BootstrapId",
                "wanted.BootstrapId == 0")),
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
