using ActorQuorum.Cli.Client;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Doctor;

/// <summary>The status, readiness and clock offset that <c>aq doctor</c> has collected from one member.</summary>
/// <param name="Name">The member's name, or its address if the member list is unknown.</param>
/// <param name="Address">The client address. Null if the member has none.</param>
internal sealed record ExaminedMember(string Name, string? Address)
{
    /// <summary>The member's status, or null if it did not respond.</summary>
    public StatusResponse? Status { get; init; }

    /// <summary>Why there is no <see cref="Status"/>.</summary>
    public string? Failure { get; init; }

    public NodeHealthResult? Readiness { get; init; }

    /// <summary>The member's clock minus this machine's. The true value is within <see cref="ClockError"/> of it.</summary>
    public TimeSpan ClockOffset { get; init; }

    /// <summary>The uncertainty of <see cref="ClockOffset"/>, which is half the round-trip time of the request.</summary>
    public TimeSpan ClockError { get; init; }

    /// <summary>The commit index that the cluster had reached before any member was asked for its <see cref="Status"/>.</summary>
    public ulong EarlierCommitIndex { get; init; }

    /// <summary>How many entries the member's applied index is behind <see cref="EarlierCommitIndex"/>.</summary>
    public ulong Lag => EarlierCommitIndex - Math.Min(EarlierCommitIndex, Status!.RaftAppliedIndex);

    /// <summary>The detailed measurements of the member's disk, memory, clock and certificates. Null for etcd.</summary>
    public Examination? Examination => Status?.Examination;

    public string Version => Status!.DisplayVersion;
}
