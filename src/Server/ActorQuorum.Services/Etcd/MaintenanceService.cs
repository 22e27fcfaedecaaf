using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>Implements etcd's Maintenance service: member status, alarms, hashes, snapshots for backups, and leadership transfer.</summary>
internal sealed class MaintenanceService(IQuorumNode node, CallAccess access, TimeProvider time) : Maintenance.MaintenanceBase
{
    private static readonly TimeSpan s_transferTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_catchUpTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Lists, activates or deactivates alarms.</summary>
    public override async Task<AlarmResponse> Alarm(AlarmRequest request, ServerCallContext context)
    {
        var command = Command.Encode(CommandKind.Alarm, request, Caller.Process);
        var isQuery = request.Action == AlarmRequest.Types.AlarmAction.Get;
        if (!isQuery) await access.CheckWithCurrentUsersAsync(context);
        var result = isQuery
            ? await node.QueryAsync(command, Consistency.Linearizable, context.CancellationToken)
            : await node.ProposeAsync(command, context.CancellationToken);

        // Check again, because the linearizable read may have brought this node's users up to date.
        if (isQuery) access.Check(request, context);
        var response = AlarmResponse.Parser.ParseFrom(result.OrThrow().Payload.Span);
        response.Header = node.HeaderAt(result.Revision);
        return response;
    }

    /// <summary>Does nothing, because the node frees memory and disk space by itself after a compaction.</summary>
    public override Task<DefragmentResponse> Defragment(DefragmentRequest request, ServerCallContext context) =>
        Task.FromResult(new DefragmentResponse());

    /// <summary>
    /// Rejects every downgrade, because no version of etcd can open a node's data. A cancel request succeeds and does nothing.
    /// </summary>
    public override Task<DowngradeResponse> Downgrade(DowngradeRequest request, ServerCallContext context)
    {
        if (request.Action == DowngradeRequest.Types.DowngradeAction.Cancel)
            return Task.FromResult(new DowngradeResponse { Header = node.Header(), Version = EtcdVersion.Cluster[..^2] });
        var error = Version.TryParse(request.Version, out _) ? "invalid downgrade target version" : "wrong downgrade target version format";
        throw new Status(StatusCode.InvalidArgument, $"etcdserver: {error}").ToException();
    }

    /// <summary>Returns a hash of all keys at the current revision.</summary>
    public override async Task<HashResponse> Hash(HashRequest request, ServerCallContext context)
    {
        var hash = await HashKV(new HashKVRequest(), context);
        return new HashResponse { Header = hash.Header, Hash = hash.Hash };
    }

    /// <summary>Returns a hash of the keys at a revision. It is the same on all members with the same compacted revision.</summary>
    public override async Task<HashKVResponse> HashKV(HashKVRequest request, ServerCallContext context)
    {
        var query = Command.Encode(CommandKind.HashKV, request, Caller.Process);
        var result = await node.QueryAsync(query, Consistency.Serializable, context.CancellationToken);
        var response = HashKVResponse.Parser.ParseFrom(result.OrThrow().Payload.Span);
        response.Header = node.HeaderAt(result.Revision);
        return response;
    }

    /// <summary>Transfers leadership to another member. The call must be made to the leader.</summary>
    public override async Task<MoveLeaderResponse> MoveLeader(MoveLeaderRequest request, ServerCallContext context)
    {
        var status = node.Status;
        var successor = new MemberId(request.TargetID);
        if (status.Leader != status.Self.Id || IServedNode.Of(node) is not { } served)
        {
            throw ErrorTable.NotLeader.ToException();
        }

        if (!status.Members.Any(member => member.Id == successor && !member.IsLearner))
        {
            throw ErrorTable.BadSuccessor.ToException();
        }

        if (successor != status.Self.Id && !await served.HandOverAsync(successor, s_transferTimeout).WaitAsync(context.CancellationToken))
        {
            throw ErrorTable.TransferTimedOut.ToException();
        }

        return new MoveLeaderResponse();
    }

    /// <summary>Streams a snapshot of the node in ActorQuorum's own format (docs/internals/formats.md, "A snapshot"), not etcd's.</summary>
    public override async Task Snapshot(
        SnapshotRequest request, IServerStreamWriter<SnapshotResponse> responseStream, ServerCallContext context)
    {
        if (IServedNode.Of(node) is not { } source)
        {
            throw ErrorTable.Unsupported("cannot export snapshots");
        }

        var users = access.State;

        // A node replays its log only once it has a leader, so its state may lack even writes that are on its own disk.
        var hasOwnWrites = source.HasCaughtUp || source.View is { HasNothingToApply: true };
        if (request.Stale && hasOwnWrites) await ReadProbe.IsUpToDateAsync(node, s_catchUpTimeout, time, context.CancellationToken);
        else await RequireQuorumAsync(hasOwnWrites, context.CancellationToken);
        using var export = await source.ExportAsync(context.CancellationToken);

        // Authorize again only if the users have changed during the export. An unconditional check would fail whenever the caller's token
        // has expired during a long export.
        if (access.State != users) access.Check(request, context);
        try
        {
            await SnapshotStream.SendAsync(export, node.Header(), responseStream, time, context.CancellationToken);
        }
        catch (QuorumException corruption) when (corruption.Error == QuorumError.Refused)
        {
            throw ErrorTable.Failure(StatusCode.DataLoss, corruption.Message);
        }
    }

    public override async Task<StatusResponse> Status(StatusRequest request, ServerCallContext context)
    {
        var status = node.Status;
        var response = new StatusResponse
        {
            Header = node.Header(),
            Version = EtcdVersion.Api,
            StorageVersion = EtcdVersion.Cluster,
            DowngradeInfo = new(),

            // etcdctl 3.6 divides by this size.
            DbSize = Math.Max(1, Math.Max(status.StoreSizeBytes, status.StateSizeBytes + status.ValueFilesSizeBytes)),
            DbSizeQuota = status.DiskQuotaBytes ?? IServedNode.Of(node)?.GetCapacityBytes() ?? status.StateQuotaBytes,
            DbSizeInUse = Math.Max(status.StoreSizeBytes, status.StateSizeBytes),
            Leader = status.Leader.Value,
            RaftIndex = (ulong)status.CommitIndex,
            RaftTerm = (ulong)status.Term,
            RaftAppliedIndex = (ulong)status.AppliedIndex,
            IsLearner = status.Members.Any(member => member.Id == status.Self.Id && member.IsLearner),
            ProductVersion = ProductVersion.Text,
            DataDirectory = IServedNode.Of(node)?.DataDirectory ?? "",
            FeatureLevel = (uint)status.FeatureLevel,
            SupportedFeatureLevel = FeatureLevel.Current,
            MemorySize = status.StateSizeBytes,
            MemoryQuota = status.StateQuotaBytes,
            DiskQuota = status.DiskQuotaBytes ?? 0,
            ValueFilesSize = status.ValueFilesSizeBytes,
            SpareVoters = (uint)status.SpareVoters,
        };
        if (status.Leader.IsNone)
        {
            response.Errors.Add(ErrorTable.NoLeader.Detail);
        }

        // List warnings only in Problems and not in Errors, because tools treat any entry in Errors as a sign that the member is unusable.
        var errors = status.GetOwnProblems().Where(problem => !problem.IsWarning).Select(problem => problem.ToString());
        response.Errors.Add(errors.Prepend(status.GetProblem()).OfType<string>().Distinct().Select(error => $"actorquorum: {error}"));
        response.Problems.Add(status.Problems.Select(problem => new StatusProblem
        {
            Member = problem.Member.Value, Kind = problem.Kind, Description = problem.Description, Remedy = problem.Remedy,
            Warning = problem.IsWarning,
        }));

        // Add the node's detailed diagnostics if the client asks for them.
        if (request.Examine) response.Examination = IServedNode.Of(node)?.Examine();

        foreach (var alarm in await node.ReadAlarmsAsync(context.CancellationToken))
        {
            response.Errors.Add($"memberID:{alarm.MemberID} alarm:{alarm.Alarm.ToString().ToUpperInvariant()} ");
        }

        return response;
    }

    /// <summary>Makes a linearizable read, after which the node has all acknowledged writes.</summary>
    private async Task RequireQuorumAsync(bool hasOwnWrites, CancellationToken cancellationToken)
    {
        try
        {
            await node.QueryAsync(ReadProbe.Barrier, Consistency.Linearizable, cancellationToken);
        }
        catch (QuorumException error) when (error.Error is not (QuorumError.Stopped or QuorumError.Overloaded or QuorumError.NoSpace))
        {
            var reason = hasOwnWrites
                ? "no quorum has confirmed that this member has all acknowledged writes. Use another member. "
                    + "If the cluster has lost its quorum, run `aq snapshot save --stale`"
                : "this member has not caught up since it started, so a backup would miss recent writes. Wait, or use another member. "
                    + "If the cluster has lost its quorum, stop this member, and run `aq snapshot save --offline` with its configuration";

            // After UNAVAILABLE, etcdctl would retry for many minutes instead of failing.
            throw ErrorTable.Failure(StatusCode.FailedPrecondition, reason);
        }
    }
}
