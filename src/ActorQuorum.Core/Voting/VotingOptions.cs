using ActorQuorum.Core.Voting.Members;

namespace ActorQuorum.Core.Voting;

/// <summary>How nodes choose their master.</summary>
internal enum VotingMetric
{
    /// <summary>The node that started first is the best master.</summary>
    EarliestBirth = 0,

    /// <summary>The node with the lowest port is the best master.</summary>
    LowestPort = 1,
}

/// <summary>The behavior of a node without a majority.</summary>
internal enum OnMinority
{
    /// <summary>The node says goodbye and stops.</summary>
    Stop = 0,

    /// <summary>The node keeps running without a master, and rejoins when it can.</summary>
    Wait = 1,
}

/// <summary>The settings of <see cref="VotingCore"/>, one node of the lease-based broadcast election.</summary>
/// <remarks>
/// Two masters never act at the same time, provided that no clock drifts by more than <see cref="DriftBound"/>. A master acts for
/// <see cref="StopAfter"/> after sending a heartbeat (beat) that a majority acknowledges, while its followers wait for
/// <see cref="LostAfter"/> after receiving that beat. Suspending a machine stops its clock, so a master that resumes may overlap with its
/// successor for up to <see cref="StopAfter"/>.
/// </remarks>
internal sealed record VotingOptions
{
    public const int MaxNameLength = 300;

    /// <summary>The highest <see cref="FirstCounter"/>. It leaves room below 10^14, the largest number that Lua prints exactly.</summary>
    public const long MaxFirstCounter = 10_000_000_000_000;

    public required VotingMember Self { get; init; }

    /// <summary>The seed for random formation ids.</summary>
    public ulong Seed { get; init; }

    /// <summary>
    /// The lowest epoch counter that this node claims, at most <see cref="MaxFirstCounter"/>. The caller derives it from its clock, so that
    /// epochs keep rising after all nodes have lost theirs.
    /// </summary>
    public long FirstCounter { get; init; }

    public VotingMetric Metric { get; init; }

    public OnMinority OnMinority { get; init; }

    public TimeSpan Tick { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The interval between beats to a peer. The master's lease must span at least two intervals.</summary>
    public TimeSpan Heartbeat { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>How long the votes of all live nodes must stay unchanged before the winner claims mastership.</summary>
    public TimeSpan Settle { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a new node looks for an existing master before it can become master itself.</summary>
    public TimeSpan Discovery { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The length of the master's lease, measured from when it sent a beat that a majority acknowledged.</summary>
    public TimeSpan StopAfter { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a member can be silent before it counts as lost. A lost master's followers may follow another master.</summary>
    public TimeSpan LostAfter { get; init; } = TimeSpan.FromMilliseconds(800);

    /// <summary>How long to keep resending an unacknowledged goodbye.</summary>
    public TimeSpan GoodbyeTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Limits both the size of the roster, including lost members, and the number of known nodes.</summary>
    public int MaxMembers { get; init; } = 1000;

    /// <summary>
    /// The drift rate of each clock that the lease tolerates. A master steps down up to one tick later, which lowers the safe rate
    /// (docs/internals/protocols.md). Pausing a process is safe, because its clock keeps running. Suspending a machine is not.
    /// </summary>
    public double DriftBound => (LostAfter - StopAfter) / (LostAfter + StopAfter);

    /// <summary>Validates the settings and returns this instance.</summary>
    /// <exception cref="ArgumentException">A setting is invalid.</exception>
    public VotingOptions Validate()
    {
        if (Self.Name.Length is 0 or > MaxNameLength)
            throw new ArgumentException($"the node's name has {Self.Name.Length} characters; it can have 1 to {MaxNameLength}.");
        if (Tick <= TimeSpan.Zero || Heartbeat < Tick)
            throw new ArgumentException($"the heartbeat ({Heartbeat}) is shorter than a tick ({Tick}); increase it.");
        if (StopAfter < 2 * Heartbeat)
            throw new ArgumentException(
                $"a master would stop after {StopAfter}, less than two heartbeats of {Heartbeat}; shorten the heartbeat.");
        if (LostAfter < StopAfter + (2 * Tick))
            throw new ArgumentException(
                $"members are lost after {LostAfter}, but a master acts for {StopAfter} and checks every {Tick}: "
                + "two masters could act at the same time. Increase the first value.");
        return this;
    }
}
