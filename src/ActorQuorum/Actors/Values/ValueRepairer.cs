using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Values;

/// <summary>
/// Repairs corrupt values in this node's value files with copies from other members. It is part of <see cref="ValueFileMaintenance"/>.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>It requests the values from the other members round-robin, one request at a time. <see cref="ValueRepairServer"/> serves these
/// requests.</item>
/// <item>It accepts only bytes that match the checksum in this node's index, and writes them to a new location.</item>
/// <item>A live value that no member supplies counts as lost, which <see cref="LostValueReporter"/> reports. Its file is checked again
/// later, because a member that has the value may return.</item>
/// <item>If the state machine is blocked by a value that another member has already compacted, it requests the leader's snapshot
/// instead.</item>
/// </list>
/// </remarks>
internal sealed class ValueRepairer(
    ActorHost host, ReplicaView replica, NodeOptions options, MemberHealthView health, IPeers peers, ILogger logger,
    MaintenanceDiskQueue disk, ValueStore values)
{
    private const int MaxKeyBytes = 16 << 10;

    private static readonly TimeSpan s_replyTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long after a failed repair the value's file is checked again. A member that has the value may have returned.</summary>
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(10);

    private readonly CorruptValueLogger _log = new(host, replica, options, logger, values);
    private readonly Dictionary<StoredValue, Attempt> _attempts = new(StoredValue.Identity);

    /// <summary>The files to check again after a failed repair: each file's number, and a corrupt location in it.</summary>
    private readonly Dictionary<int, long> _failedFiles = [];
    private (MemberId To, List<Attempt> Attempts, TimeSpan SentAt)? _request;
    private long _requestNumber = replica.FirstRequestId;
    private (KeyVersion? Version, long Term) _leadershipTransfer;
    private bool _isWriting;
    private TimeSpan _nextRetry;

    /// <summary>Limits the attempts to get past a blocking value (snapshot requests and leadership transfers) to one per second.</summary>
    private readonly Throttle _unblockThrottle = new(s_replyTimeout);

    public void Continue()
    {
        if (values.RepairQueue.Lost.WantedSnapshotIndex is > 0 and var wanted && _unblockThrottle.Allows(host.Now))
            RequestSnapshot(wanted, successor: default);
        if (_failedFiles.Count > 0 && host.Now >= _nextRetry)
        {
            foreach (var location in _failedFiles.Values) values.RepairQueue.Suspect(location);
            _failedFiles.Clear();
        }

        // Extend the timeout while a message is slowly arriving, because it may be the reply. A retry would discard it and queue a copy
        // behind it.
        if (_request is { } open && peers.IsReceivingSlowly) _request = open with { SentAt = host.Now };
        if (_isWriting || values.RepairQueue.Count == 0 || host.Now - _request?.SentAt < s_replyTimeout) return;
        _request = null;
        var attempts = values.RepairQueue.List().ConvertAll(GetAttempt);
        if (attempts.Exists(attempt => attempt.IsComplete)) Write(attempts.FindAll(attempt => attempt.IsComplete));
        else RequestValues(attempts);
    }

    public void OnReply(MemberId from, ValueReply reply)
    {
        if (_request is not var (to, attempts, _) || (to, _requestNumber) != (from, reply.Number)) return;
        _request = null;
        foreach (var (attempt, piece) in attempts.Zip(reply.Pieces)) attempt.Add(from, piece);
    }

    private Attempt GetAttempt(StoredValue value)
    {
        if (_attempts.TryGetValue(value, out var attempt)) return attempt;
        _attempts[value] = attempt = new((KeyVersion)value);
        _log.Found(attempt.Version);

        // Try the cache first. The scrubber bypasses it, so it may still have the correct bytes.
        var (reference, cached) = (value.Reference!.Value, new byte[value.ValueLength]);
        if (values.TryReadCached(reference.Location, reference.Crc, cached)) attempt.Add(replica.Self, new(cached, IsCompacted: false));
        return attempt;
    }

    private void RequestValues(List<Attempt> attempts)
    {
        List<MemberId> others = [.. replica.OtherMembers.Select(member => member.Id)];
        var suppliers = others.FindAll(id => health.GetSupportedLevel(id) is not null);
        if (suppliers.Count == 0 && others.Count > 0) return;
        foreach (var attempt in attempts.Where(attempt => suppliers.TrueForAll(attempt.RejectedBy.Contains))) GiveUp(attempt);
        for (var i = 0; i < suppliers.Count; i++)
        {
            var (to, keyBytes) = (suppliers[(int)(++_requestNumber % suppliers.Count)], 0);
            List<Attempt> batch =
            [
                .. attempts.Where(attempt => !attempt.RejectedBy.Contains(to)).Take(ValueMessage.MaxValues)
                    .TakeWhile((attempt, at) => (keyBytes += attempt.Version.Key.Length) <= MaxKeyBytes || at == 0)
                    .OrderBy(attempt => attempt.Version.ModRevision),
            ];
            if (batch.Count == 0 || !peers.Send(to, new ValueRequest(_requestNumber, [.. batch.Select(attempt => attempt.Wanted)])))
                continue;
            _request = (to, batch, host.Now);
            return;
        }
    }

    /// <summary>
    /// Writes the repaired values. If the disk is full, the repairs are abandoned, and the next check finds the values again.
    /// </summary>
    private void Write(List<Attempt> attempts)
    {
        _isWriting = true;
        var isWritten = false;
        var batch = attempts.ConvertAll(attempt => ((StoredValue)attempt.Version, attempt.Bytes));
        disk.Run(() => isWritten = TryWrite(batch), () =>
        {
            _isWriting = false;
            foreach (var attempt in attempts) End(attempt, isWritten);
            if (!isWritten) return;
            _log.Repaired();
            host.Storage.Tell(new ValuesMoved());
        });
    }

    private bool TryWrite(List<(StoredValue Value, ReadOnlyMemory<byte> Bytes)> batch)
    {
        var (index, repaired) = (replica.State.View.Index, values.Files.Repaired);

        // An SSTable is immutable and keeps pointing to the corrupt location, so a table of limited size redirects that location to the
        // repaired copy. When the table is full, mark the oldest SSTable as beyond repair, which makes the node request a full snapshot.
        if (repaired.Count >= RepairedValueLocations.MaxCount && index.Older.Files is [.., var oldest])
        {
            oldest.File.IsBeyondRepair = true;
            return false;
        }

        var corrupt = batch.ConvertAll(item => repaired.Resolve(item.Value.Reference!.Value.Location));
        if (!values.Writer.TryWrite(batch, caches: true)) return false;
        for (var i = 0; index.HasFiles && i < batch.Count; i++)
            if (values.Files.Find(ValueFiles.GetNumber(corrupt[i])) is not null)
                repaired.Add(corrupt[i], batch[i].Value.Reference!.Value.Location);
        return true;
    }

    /// <summary>Ends a repair that every member has rejected, and tries to unblock the state machine if it needs the value.</summary>
    private void GiveUp(Attempt attempt)
    {
        using var reads = DiskReads.Forbid();
        var isBlocking = attempt.Version.IsSame(values.Blocking);

        // A blocked command can often finish without the value by omitting its response. It is stuck only if its writes need the value.
        var isStuck = isBlocking && values.RepairQueue.Lost.BlockedIndex > 0;
        if (attempt.CompactedBy.IsNone && LostKey.IsInUse(replica.State.View, attempt.Version))
        {
            values.RepairQueue.Lost.Add(attempt.Version);
            _log.Lost(attempt.Version, isStuck);
        }
        else
        {
            values.RepairQueue.Lost.Remove(attempt.Version);
        }

        End(attempt, isRepaired: false);
        if (isStuck && attempt.CompactedBy.IsNone && attempt.RejectedBy.Count > 0) TransferLeadershipOnce(attempt.Version);
        if (!isBlocking || attempt.CompactedBy.IsNone || !_unblockThrottle.Allows(host.Now)) return;

        // The member that compacted the value has already applied the entry that blocks this node, so a snapshot gets this node past that
        // entry.
        RequestSnapshot(replica.State.AppliedIndex + 1, attempt.CompactedBy);
    }

    /// <summary>Requests a snapshot. Only a leader sends snapshots, so a leader first transfers its leadership.</summary>
    private void RequestSnapshot(long index, MemberId successor)
    {
        var leader = replica.Core.Leader;
        if (leader == replica.Self) host.Election.Tell(new HandOver(successor));
        else if (!leader.IsNone) peers.Send(leader, new SnapshotWanted(index));
    }

    /// <summary>
    /// Transfers leadership away from this blocked leader, because another member may have applied the blocked entry before it lost the
    /// value too, and could then lead. This is tried in only one term per value, so that members that are all blocked do not pass the
    /// leadership around forever.
    /// </summary>
    private void TransferLeadershipOnce(KeyVersion blocking)
    {
        var core = replica.Core;
        if (core.Leader != replica.Self) return;
        if (!blocking.IsSame(_leadershipTransfer.Version)) _leadershipTransfer = (blocking, core.Term);
        if (_leadershipTransfer.Term == core.Term && _unblockThrottle.Allows(host.Now)) host.Election.Tell(HandOver.Instance);
    }

    private void End(Attempt attempt, bool isRepaired)
    {
        _attempts.Remove(attempt.Version);
        if (isRepaired) values.RepairQueue.Lost.Remove(attempt.Version);
        values.RepairQueue.End(attempt.Version, isRepaired);
        if (isRepaired) return;
        if (_failedFiles.Count == 0) _nextRetry = host.Now + s_retryPause;
        var location = values.Files.Repaired.Resolve(attempt.Version.Reference!.Value.Location);
        _failedFiles[ValueFiles.GetNumber(location)] = location;
    }

    /// <summary>The progress of repairing one value. A large value arrives in pieces.</summary>
    private sealed class Attempt(KeyVersion version)
    {
        private byte[] _bytes = [];
        private int _filled;

        public KeyVersion Version => version;

        public HashSet<MemberId> RejectedBy { get; } = [];

        /// <summary>A member that reported having compacted the value, or none.</summary>
        public MemberId CompactedBy { get; private set; }

        public bool IsComplete => _filled == version.ValueLength;

        public ReadOnlyMemory<byte> Bytes => _bytes;

        public WantedValue Wanted => new(version.Key, version.ModRevision, _filled);

        public void Add(MemberId from, ValuePiece piece)
        {
            if (piece.IsCompacted) CompactedBy = from;
            if (!piece.Bytes.IsEmpty && piece.Bytes.Length <= version.ValueLength - _filled)
            {
                if (_filled == 0) _bytes = new byte[version.ValueLength];
                piece.Bytes.CopyTo(_bytes.AsMemory(_filled));
                _filled += piece.Bytes.Length;
                if (!IsComplete || Crc32C.Append(0, _bytes) == version.Crc) return;
                _filled = 0;
            }

            RejectedBy.Add(from);
        }
    }
}

/// <summary>
/// The server side of value repair: supplies values to members whose copies are corrupt. Each member has at most one request in progress.
/// </summary>
internal sealed class ValueRepairServer(
    ActorHost host, ReplicaView replica, LimitOptions limits, IPeers peers, MaintenanceDiskQueue disk, ValueStore values)
{
    /// <summary>
    /// The size limit of a reply. It is no larger than the window of a snapshot transfer, because heartbeats queue behind a reply.
    /// </summary>
    private const int MaxReplyBytes = 256 << 10;

    /// <summary>
    /// If this member has applied nothing for this long, it no longer counts as catching up, because it may be waiting for the same lost
    /// value.
    /// </summary>
    private static readonly TimeSpan s_maxStall = TimeSpan.FromSeconds(10);

    private readonly HashSet<MemberId> _serving = [];
    private (long AppliedIndex, TimeSpan SeenAt) _progress = (-1, default);

    public void OnRequest(MemberId from, ValueRequest request)
    {
        if (!_serving.Add(from)) return;
        List<ValuePiece> pieces = [];
        var applied = replica.State.AppliedIndex;
        if (_progress.AppliedIndex != applied) _progress = (applied, host.Now);
        var isCatchingUp = replica.Core.LastIndex > applied && values.Blocking is null && host.Now - _progress.SeenAt < s_maxStall;
        disk.Run(() => Read(request, isCatchingUp, pieces), () =>
        {
            _serving.Remove(from);
            if (pieces.Count > 0) peers.Send(from, new ValueReply(request.Number, [.. pieces]));
        });
    }

    private static ValuePiece Read(KeyValueView view, WantedValue wanted)
    {
        try
        {
            if (view.Keys.FindLive(wanted.Key.Span, wanted.Revision) is not { } found || found.ModRevision != wanted.Revision)
                return new(default, IsCompacted: view.Revision >= wanted.Revision);
            return new(found.Read(fillsCache: false)[Math.Min(wanted.Offset, found.ValueLength)..], IsCompacted: false);
        }
        catch (ValueUnavailableException failure)
        {
            return new(default, IsCompacted: failure.Problem == ValueProblem.Deleted);
        }
    }

    /// <summary>
    /// Reads the requested values. While this member is catching up, it stops at the first value that is newer than its state. Reporting
    /// that value as missing could make the requester count it as lost, although it may be in this member's unapplied log.
    /// </summary>
    private void Read(ValueRequest request, bool isCatchingUp, List<ValuePiece> pieces)
    {
        var (view, remainingBytes) = (replica.State.View, Math.Min(MaxReplyBytes, limits.FrameSizeBytes / 2));
        foreach (var wanted in request.Values.TakeWhile(wanted => remainingBytes > 0 && !(isCatchingUp && wanted.Revision > view.Revision)))
        {
            var piece = Read(view, wanted);
            pieces.Add(piece with { Bytes = piece.Bytes[..Math.Min(piece.Bytes.Length, remainingBytes)] });
            remainingBytes -= piece.Bytes.Length;
        }
    }
}

/// <summary>Keeps <see cref="ProblemKind.LostValues"/> up to date. The problem names no keys, because anyone can read it.</summary>
internal sealed class LostValueReporter(
    ActorHost host, ReplicaView replica, NodeOptions options, ProblemRegistry problems, MaintenanceDiskQueue disk, LostValues lost)
{
    /// <summary>The list is pruned once a second, or less often so that no more values than this are visited in a second.</summary>
    private const double ValuesPerSecond = 20_000;

    private (int Count, bool IsBlocked) _shown;
    private TimeSpan _nextPrune;
    private bool _isPruning;

    /// <summary>The command that lists this node's lost keys.</summary>
    public static string GetCommand(ReplicaView view, ServerOptions server) =>
        $"aq give-up --endpoints {server.AdminAddress ?? view.Status.Self.ClientAddress}";

    public void Continue()
    {
        if (_shown != (lost.Count, lost.BlockedIndex > 0)) Show();
        if (_isPruning || lost.Count == 0 || host.Now < _nextPrune) return;
        (_isPruning, _nextPrune) = (true, host.Now + TimeSpan.FromSeconds(Math.Max(1, lost.Count / ValuesPerSecond)));
        disk.Run(() => lost.Prune(value => LostKey.IsInUse(replica.State.View, value)), () => _isPruning = false);
    }

    private void Show()
    {
        var (count, isBlocked) = _shown = (lost.Count, lost.BlockedIndex > 0);
        if (count == 0)
        {
            problems.Clear(ProblemKind.LostValues);
            return;
        }

        problems.Set(new(
            ProblemKind.LostValues,
            $"{replica.Name} has lost {count} {(count == 1 ? "value" : "values")} on its disk, and no member has supplied a copy. "
            + (isBlocked
                ? "It has stopped applying writes, because the next write needs a lost value."
                : "Backups and reads of the affected keys fail."),
            "Start any member that is down. Otherwise restore a backup, "
            + $"or list the lost keys with `{GetCommand(replica, options.Server)}` and discard them by adding --all."));
    }
}

/// <summary>Logs corrupt, repaired and lost values. Each kind of line appears at most once in ten seconds.</summary>
internal sealed class CorruptValueLogger(ActorHost host, ReplicaView replica, NodeOptions options, ILogger logger, ValueStore values)
{
    private readonly LogThrottle _throttle = new(host.Time, TimeSpan.FromSeconds(10));

    public void Found(KeyVersion version)
    {
        if (!_throttle.Allows(nameof(Found))) return;
        logger.LogWarning(
            "{Node} has a corrupt value in {Place}: key {Key}, revision {Revision}. "
            + "It is requesting an intact copy from the other members. Check the disk.",
            replica.Name, values.Files.Describe(version.Reference!.Value.Location), LostKey.GetName(version.Key), version.ModRevision);
    }

    public void Repaired()
    {
        if (values.RepairQueue.Count > 0 || !_throttle.Allows(nameof(Repaired))) return;
        logger.LogInformation(
            "{Node} has repaired {Count} corrupt values so far.", replica.Name, values.RepairQueue.Totals.Repaired);
    }

    public void Lost(KeyVersion version, bool isBlocking)
    {
        var effect = isBlocking
            ? "The next write needs this value, so the node has stopped applying writes."
            : "Backups and reads of this value fail.";
        if (!_throttle.Allows(effect)) return;
        logger.LogError(
            "No member has supplied an intact copy of the corrupt value of key {Key}, revision {Revision}, to {Node}. "
            + "{Effect} Start any member that is down. Otherwise restore a backup, or discard the value: {Command} {Name}",
            LostKey.GetName(version.Key), version.ModRevision, replica.Name, effect, LostValueReporter.GetCommand(replica, options.Server),
            LostKey.GetName(version.Key));
    }
}
