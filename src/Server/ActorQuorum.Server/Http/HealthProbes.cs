using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Stores;
using Microsoft.Extensions.Primitives;

namespace ActorQuorum.Server.Http;

/// <summary>
/// The health checks behind <c>/health</c>, <c>/livez</c>, <c>/readyz</c> and the gRPC health service. Each check returns a description of
/// the failure, or null if it passes.
/// </summary>
internal sealed class HealthProbes(IQuorumNode node, CallDrain drain)
{
    // As in etcd, a health check fails if its test read takes longer than this.
    private static readonly TimeSpan s_readTimeout = TimeSpan.FromSeconds(1);

    /// <summary>If one of these checks fails, the node should be restarted. They need no quorum.</summary>
    public static IReadOnlyList<string> Liveness { get; } = ["serializable_read"];

    /// <summary>If one of these checks fails, clients should use another member.</summary>
    public static IReadOnlyList<string> Readiness { get; } = ["shutdown", "data_corruption", "member", "linearizable_read"];

    /// <summary>The named conditions, such as a slow disk, that the node reports to its operator.</summary>
    public IReadOnlyList<MemberProblem> Problems => node.Status.Problems;

    /// <summary>
    /// Whether the cluster is out of space, even if no NOSPACE alarm is active. Raising that alarm takes a Raft log entry, which a cluster
    /// with full disks may be unable to commit.
    /// </summary>
    private bool LacksSpace => Problems.Any(problem => problem.Is(ProblemKind.NoSpace));

    /// <summary>
    /// etcd's health check, which passes if no alarm is active, the node is healthy and has a leader, and a linearizable read succeeds.
    /// With <paramref name="isSerializable"/>, only the node itself is checked. Supervisors use that form as a liveness probe, so it
    /// ignores the <see cref="Problems"/>, which a restart would not solve. A hung disk or an outdated data directory fails every form.
    /// </summary>
    public async Task<string?> CheckHealthAsync(bool isSerializable, StringValues excludedAlarms, CancellationToken cancellationToken)
    {
        var alarms = await ReadAlarmsAsync(cancellationToken);
        var alarm = alarms.Select(active => active.Alarm.ToString().ToUpperInvariant())
            .FirstOrDefault(name => !excludedAlarms.Contains(name));

        // Report the first failure in this order: an alarm, this member's own health, the four checks that the serializable form skips
        // (shutdown, no leader, no space, other problems), and finally the test read.
        return alarm is not null ? $"ALARM {alarm}"
            : node.Status.HealthIssue is not MemberHealthIssue.None and var issue ? $"MEMBER {issue}"
            : !isSerializable && drain.Begun.IsCompleted ? "STOPPING"
            : !isSerializable && node.Status.Leader.IsNone ? "RAFT NO LEADER"
            : !isSerializable && LacksSpace && !excludedAlarms.Contains("NOSPACE") ? "ALARM NOSPACE"
            : !isSerializable && FindFailure(excludedAlarms) is { } failure ? failure
            : await ReadAsync(isSerializable ? Consistency.Serializable : Consistency.Linearizable, cancellationToken) is { } error
                ? $"RANGE ERROR:{error}"

            // A node learns of some problems only when it catches up, which the read may have waited for.
            : isSerializable ? null : FindFailure(excludedAlarms);
    }

    /// <summary>Runs checks until one fails.</summary>
    public async Task<string?> CheckAsync(IReadOnlyList<string> checks, CancellationToken cancellationToken)
    {
        // Check the member again at the end, because a node learns of some problems only when the linearizable read makes it catch up.
        foreach (var check in checks.Concat(checks.Where(check => check == "member")))
            if (await RunAsync(check, cancellationToken) is { } error)
                return $"{check} failed: {error}";
        return null;
    }

    private async Task<string?> RunAsync(string check, CancellationToken cancellationToken) => check switch
    {
        "shutdown" => drain.Begun.IsCompleted ? "the node is stopping" : null,
        "data_corruption" =>
            (await ReadAlarmsAsync(cancellationToken)).Any(active => active.Alarm == AlarmType.Corrupt) ? "alarm activated: CORRUPT" : null,
        "member" => node.Status.GetProblem(),
        "non_learner" => node.Status.Members.Any(member => member.IsLearner && member.Id == node.Status.Self.Id) ? "it is a learner" : null,
        "serializable_read" => await ReadAsync(Consistency.Serializable, cancellationToken),
        "linearizable_read" => await ReadAsync(Consistency.Linearizable, cancellationToken),
        _ => throw new ArgumentOutOfRangeException(nameof(check)),
    };

    /// <summary>
    /// Describes this node's first problem that is not just a warning, with its kind formatted like an alarm name, or returns null.
    /// </summary>
    private string? FindFailure(StringValues excluded) => node.Status.GetOwnProblems().Where(problem => !problem.IsWarning)
        .Select(problem => (Name: problem.Kind.ToUpperInvariant().Replace('-', '_'), problem.Description))
        .Where(problem => !excluded.Contains(problem.Name)).Select(problem => $"{problem.Name} {problem.Description}").FirstOrDefault();

    /// <summary>
    /// Returns the alarms that affect this node's clients. Corruption on another member is ignored if this node still serves reads.
    /// </summary>
    private async Task<IEnumerable<AlarmMember>> ReadAlarmsAsync(CancellationToken cancellationToken)
    {
        var alarms = await node.ReadAlarmsAsync(cancellationToken);
        if (!alarms.Any(alarm => alarm.Alarm == AlarmType.Corrupt)) return alarms;
        try
        {
            var read = await node.QueryAsync(GetProbe(Consistency.Serializable), Consistency.Serializable, cancellationToken);
            return read.IsSuccess
                ? alarms.Where(alarm => alarm.Alarm != AlarmType.Corrupt || alarm.MemberID == node.Status.Self.Id.Value)
                : alarms;
        }
        catch (QuorumException)
        {
            return alarms;
        }
    }

    /// <summary>A node reads no key before it has caught up, so it then shows that it is alive by listing its alarms.</summary>
    private ReadOnlyMemory<byte> GetProbe(Consistency consistency) =>
        consistency == Consistency.Serializable && IServedNode.Of(node) is { HasCaughtUp: false } ? ReadProbe.Barrier : ReadProbe.Query;

    /// <summary>Reads a key as a test. Returns the error, or null.</summary>
    private async Task<string?> ReadAsync(Consistency consistency, CancellationToken cancellationToken)
    {
        // Pass the liveness check while the node replays its log at startup. A slow log entry can delay even a serializable read, and a
        // restart would only begin the replay again.
        if (consistency == Consistency.Serializable && IServedNode.Of(node)?.Starting is not null) return null;

        // Also pass it while this node's state differs from the other members' and is being repaired, because a restart would interrupt the
        // repair.
        if (consistency == Consistency.Serializable && node.Status.GetOwnProblems().Any(problem => problem.Is(ProblemKind.StateDiffers)))
            return null;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(s_readTimeout);
        try
        {
            await node.QueryAsync(GetProbe(consistency), consistency, timeout.Token);
            return null;
        }
        catch (QuorumException error)
        {
            return ErrorTable.ToStatus(error.Error).Detail;
        }
        catch (OperationCanceledException)
        {
            return ErrorTable.ToStatus(QuorumError.TimedOut).Detail;
        }
    }
}
