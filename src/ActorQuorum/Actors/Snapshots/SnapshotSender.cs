using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Snapshots;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// The leader's side of Raft's InstallSnapshot (§7). It runs in the <see cref="MaintenanceActor"/>, and <see cref="SnapshotReceiver"/> is
/// its counterpart.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>If the keys are in SSTables, it asks which snapshot the follower already has, in order to send only the later changes.</item>
/// <item>It offers the snapshot, and the follower replies with the offset at which to continue.</item>
/// <item>It sends chunks at a limited rate, with at most one <see cref="SendWindow"/> unacknowledged. Repeating the offer recovers from any
/// lost message.</item>
/// <item>It reports <c>SnapshotSent</c> or <c>SnapshotFailed</c> to the Raft core, unless the core has cancelled or replaced its
/// request.</item>
/// </list>
/// The snapshot file is kept until the transfer ends.
/// </remarks>
internal sealed class SnapshotSender(
    ActorHost host, ReplicaView replica, SnapshotOptions snapshotOptions, IPeers peers, ILogger logger, MaintenanceDiskQueue disk,
    SnapshotTaker taker)
{
    /// <summary>The maximum number of concurrent transfers. They share one rate limit, so allowing more would not be faster.</summary>
    private const int MaxTransfers = 2;

    /// <summary>How many times the follower can report corrupt or lost bytes before the transfer fails.</summary>
    private const int MaxRetries = 4;

    /// <summary>The minimum rate at which a follower is expected to verify a received snapshot.</summary>
    private const double MinReadBytesPerSecond = 1 << 20;

    private static readonly TimeSpan OfferPeriod = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProgressTimeout = TimeSpan.FromSeconds(60);

    private readonly ByteRateLimiter _sendRate = new(snapshotOptions.RateBytes);
    private readonly SortedDictionary<MemberId, OutgoingTransfer> _transfers = [];
    private readonly SortedDictionary<MemberId, SendSnapshot> _queued = [];

    public bool IsBusy => _transfers.Count > 0 || _queued.Count > 0;

    /// <summary>
    /// Queues a transfer, replacing any earlier transfer to the same follower. The core repeats a request only after it has learned the
    /// outcome, or in a new term.
    /// </summary>
    public void OnSendSnapshot(SendSnapshot request)
    {
        if (_transfers.TryGetValue(request.To, out var former)) End(former);
        if (request.OutgrewRetention) WarnOutgrown(request.To);
        _queued[request.To] = request;
        BeginQueued();
    }

    /// <summary>
    /// Warns that a follower needs another snapshot. Under a steady load this can repeat forever, unless the operator changes the settings.
    /// </summary>
    private void WarnOutgrown(MemberId to) => logger.LogWarning(
        "{Member} installed a snapshot, but needs another one: the log of {Node} has outgrown the {Entries} entries and {Bytes} bytes that "
        + "are retained for that member. If this repeats, raise snapshot.held-entries and snapshot.held-size, or snapshot.rate, "
        + "on all members. Alternatively, reduce the write load until the member has caught up.",
        replica.NameOf(to), replica.Name, snapshotOptions.HeldEntries, snapshotOptions.HeldSizeBytes);

    /// <summary>
    /// Handles a follower's own request for a snapshot that covers <paramref name="index"/>, sent when it cannot apply an entry or has no
    /// disk space for more entries.
    /// </summary>
    public void OnFollowerRequest(MemberId from, long index)
    {
        var core = replica.Core;
        if (core.Leader != replica.Self || index > replica.State.AppliedIndex) return;
        if (!_transfers.ContainsKey(from) && !_queued.ContainsKey(from)) OnSendSnapshot(new(from, core.Term, index));
    }

    /// <summary>Ends a transfer that the core no longer needs. The core is not notified.</summary>
    public void OnCancelled(MemberId to)
    {
        _queued.Remove(to);
        if (!_transfers.TryGetValue(to, out var transfer)) return;
        End(transfer);
        logger.LogInformation(
            "{Node} stopped sending its snapshot to {Member}, which no longer needs it.", replica.Name, replica.NameOf(to));
    }

    public void BeginQueued()
    {
        var isMissing = false;
        foreach (var request in _queued.Values.ToArray())
        {
            if (_transfers.Count == MaxTransfers) return;
            if (disk.Snapshots.Newest?.Header.Term > request.Term)
            {
                // The newest snapshot is from a later term, so this request dates from an earlier leadership of this node. Drop it here,
                // because the core does not cancel requests that a follower made.
                _queued.Remove(request.To);
            }
            else if (disk.Snapshots.Newest is { } newest && newest.Header.Index >= request.MinIndex)
            {
                _queued.Remove(request.To);
                Begin(request.To, request.Term, newest);
            }
            else
            {
                // A new snapshot is needed, unless the one being written suffices. Either none exists yet, or this node has no disk and has
                // kept an outdated one only because it is still being read.
                isMissing |= !(taker.InProgressIndex >= request.MinIndex);
            }
        }

        if (isMissing) host.Storage.Tell(new SnapshotRequested());
    }

    /// <summary>Fails the transfers that were waiting for a new snapshot.</summary>
    public void FailQueued()
    {
        foreach (var to in _queued.Keys) host.Election.Tell(new SnapshotFailed(to));
        _queued.Clear();
    }

    private void Begin(MemberId to, long term, SnapshotFile snapshot)
    {
        var transfer = new OutgoingTransfer(to, term, snapshot, disk.Snapshots.Open(snapshot), host.Now);
        _transfers[to] = transfer;

        // If the keys are in SSTables, the bytes to send are generated on demand (an ExpandedSnapshot whose size is not known yet). Only
        // then can the transfer be incremental, so only then ask what the follower has.
        transfer.AwaitsBase = transfer.File is ExpandedSnapshot { IsMeasured: false };
        if (!transfer.AwaitsBase) Prepare(transfer);
    }

    /// <summary>
    /// Handles the follower's report of its newest snapshot. An incremental transfer is based on a revision rather than on files, because
    /// members store the same state in different files.
    /// </summary>
    public void OnBase(MemberId from, SnapshotBase known)
    {
        if (_transfers.GetValueOrDefault(from) is not { AwaitsBase: true, File: ExpandedSnapshot file } transfer) return;
        transfer.AwaitsBase = false;
        file.Since = transfer.Snapshot.References?.Keys is SSTableManifest own && own.CanSendIncrementally(known.Index, known.Revision)
            ? known.Revision
            : 0;
        Prepare(transfer);
    }

    /// <summary>Computes the transfer's size, in as many disk jobs as that takes, and then its ID.</summary>
    private void Prepare(OutgoingTransfer transfer, IOException? corruption = null)
    {
        if (!IsCurrent(transfer)) return;
        transfer.LastHeard = transfer.LastProgress = host.Now;
        var expanded = transfer.File as ExpandedSnapshot;
        if (corruption is not null)
        {
            OnNothingRead(transfer, corruption);
        }
        else if (expanded is { IsMeasured: false })
        {
            disk.Run(() => corruption = ChunkRead.Measure(expanded), () => Prepare(transfer, corruption));
        }
        else
        {
            transfer.SizeBytes = transfer.File.Length;
            logger.LogInformation(
                "{Node} is sending {Member} a snapshot up to entry {Index}: {Bytes} bytes{Part}.",
                replica.Name, replica.NameOf(transfer.To), transfer.Snapshot.Header.Index, transfer.SizeBytes,
                expanded?.Since > 0 ? $", with only the changes after revision {expanded.Since}" : "");
            disk.Run(() => transfer.Id = ChunkRead.ReadTransferId(transfer.File), () => transfer.IsReady = true);
        }
    }

    public void Continue()
    {
        if (_transfers.Count == 0) return;
        var now = host.Now;
        foreach (var transfer in _transfers.Values.ToArray())
        {
            ExtendDeadlinesWhileDelivering(transfer, now);
            if (now - transfer.LastHeard > Timeout)
                Fail(transfer, $"no message for {Timeout.TotalSeconds} s");
            else if (now - transfer.LastProgress > GetProgressTimeout(transfer))
                Fail(transfer, $"no progress after byte {transfer.AcknowledgedOffset}");
            else if (transfer.IsReady)
                SendNext(transfer, now);
            else if (transfer.AwaitsBase && now >= transfer.NextBaseRequest && peers.Send(transfer.To, new SnapshotBaseWanted()))
                transfer.NextBaseRequest = now + OfferPeriod;
        }
    }

    /// <summary>
    /// Postpones retransmission and timeouts while the connection is still delivering bytes, because on a slow link a reply is late when
    /// the chunk is still in transit.
    /// </summary>
    private void ExtendDeadlinesWhileDelivering(OutgoingTransfer transfer, TimeSpan now)
    {
        if (now - transfer.LastAdvance <= OfferPeriod || peers.GetReceiptAge(transfer.To) is not { } age) return;
        var receiptAt = now - age;
        transfer.LastAdvance = now;
        if (receiptAt > transfer.LastHeard) transfer.LastHeard = receiptAt;
        if (receiptAt > transfer.LastProgress) transfer.LastProgress = receiptAt;
    }

    /// <summary>
    /// How long a transfer may stall. There is a limit because other followers may be queued. A follower that has received all
    /// bytes gets extra time to verify the snapshot.
    /// </summary>
    private static TimeSpan GetProgressTimeout(OutgoingTransfer transfer) => transfer.AcknowledgedOffset < transfer.SizeBytes
        ? ProgressTimeout
        : ProgressTimeout + TimeSpan.FromSeconds(transfer.SizeBytes / MinReadBytesPerSecond);

    private void SendNext(OutgoingTransfer transfer, TimeSpan now)
    {
        // Send the offer again if an acknowledgment or the final confirmation is overdue. Either a message was lost or the
        // follower is busy.
        var isAwaited = transfer.NextOffset > transfer.AcknowledgedOffset || transfer.AcknowledgedOffset == transfer.SizeBytes;
        if (transfer.IsOfferAccepted && isAwaited && now - transfer.LastAdvance > OfferPeriod) transfer.IsOfferAccepted = false;
        if (!transfer.IsOfferAccepted)
        {
            Offer(transfer, now);
            return;
        }

        var inFlightBytes = transfer.NextOffset - transfer.AcknowledgedOffset;
        var fitsInWindow = transfer.NextOffset < transfer.SizeBytes
            && (inFlightBytes == 0 || inFlightBytes + snapshotOptions.ChunkSizeBytes <= transfer.Window.SizeBytes);
        if (transfer.IsReading || !fitsInWindow || !_sendRate.HasCapacity(now)) return;
        transfer.IsReading = true;
        var length = (int)Math.Min(snapshotOptions.ChunkSizeBytes, transfer.SizeBytes - transfer.NextOffset);
        var read = new ChunkRead(transfer.File, transfer.NextOffset, length) { InFlightBytes = transfer.Window.PeakBytes };
        disk.Run(read.Run, () => OnRead(transfer, read));
    }

    private void Offer(OutgoingTransfer transfer, TimeSpan now)
    {
        if (now < transfer.NextOffer) return;
        var metadata = transfer.Snapshot.Header.Metadata;

        // This fails until the connection is established, so each tick tries again.
        if (peers.Send(
            transfer.To, new SnapshotOffer(transfer.Id, transfer.Term, metadata.Index, metadata.Term, transfer.SizeBytes)))
            transfer.NextOffer = now + OfferPeriod;
    }

    private void OnRead(OutgoingTransfer transfer, ChunkRead read)
    {
        transfer.IsReading = false;

        // The transfer may have ended or restarted in the meantime.
        var offset = read.Offset;
        if (!IsCurrent(transfer) || transfer.NextOffset != offset) return;
        if (read.Bytes is not { } chunk)
        {
            OnNothingRead(transfer, read.Corruption);
            return;
        }

        if (!peers.Send(transfer.To, new SnapshotChunk(transfer.Id, offset, SnapshotChunks.ComputeCrc(offset, chunk), chunk)))
        {
            transfer.IsOfferAccepted = false;
            return;
        }

        _sendRate.Spend(chunk.Length);
        transfer.NextOffset += chunk.Length;
        transfer.Window.OnSent(transfer.NextOffset, transfer.AcknowledgedOffset, host.Now);
    }

    private void OnNothingRead(OutgoingTransfer transfer, IOException? corruption)
    {
        if (corruption is SnapshotDamagedException) DiscardSnapshot(transfer);
        else if (corruption is not null) Fail(transfer, corruption.Message.TrimEnd('.'));
        else
        {
            // Seeking in a large snapshot takes a while. Repeating the offer keeps both sides from timing out.
            transfer.LastProgress = host.Now;
            Offer(transfer, host.Now);
        }
    }

    private bool IsCurrent(OutgoingTransfer transfer) => _transfers.GetValueOrDefault(transfer.To) == transfer;

    public void OnProgress(MemberId from, SnapshotProgress progress)
    {
        if (!_transfers.TryGetValue(from, out var transfer) || !transfer.IsReady) return;
        if (transfer.Id != progress.Transfer || progress.Offset > transfer.SizeBytes) return;
        transfer.LastHeard = host.Now;
        switch (progress.Receipt)
        {
            case SnapshotReceipt.Wanted: Advance(transfer, progress.Offset); break;
            case SnapshotReceipt.Damaged: OnCorrupt(transfer, progress); break;
            case SnapshotReceipt.Arrived: OnDelivered(transfer); break;
            case SnapshotReceipt.Refused: Fail(transfer, GetSanitizedDetail(progress)); break;
            default: throw new InvalidOperationException($"unknown receipt {progress.Receipt}");
        }
    }

    private void Advance(OutgoingTransfer transfer, long offset)
    {
        if (offset > transfer.AcknowledgedOffset) transfer.LastAdvance = transfer.LastProgress = host.Now;
        if (transfer.IsOfferAccepted)
        {
            transfer.AcknowledgedOffset = Math.Max(transfer.AcknowledgedOffset, offset);
            transfer.Window.OnAcknowledged(offset, host.Now);
            return;
        }

        // This is the reply to an offer. Resume at the follower's offset, which moves backwards if the follower lost bytes.
        if (offset < transfer.AcknowledgedOffset)
        {
            transfer.LastProgress = host.Now;
            if (++transfer.Losses > MaxRetries)
            {
                Fail(transfer, $"it lost received bytes {transfer.Losses} times");
                return;
            }
        }

        transfer.IsOfferAccepted = true;
        transfer.Window.Reset();
        transfer.LastAdvance = host.Now;
        transfer.AcknowledgedOffset = transfer.NextOffset = offset;
    }

    private void OnCorrupt(OutgoingTransfer transfer, SnapshotProgress progress)
    {
        logger.LogWarning(
            "A snapshot for {Member} was corrupted in transit ({Reason}). Resending from byte {Offset}.",
            replica.NameOf(transfer.To), GetSanitizedDetail(progress), progress.Offset);
        if (IsCorruptOnDisk(transfer, progress))
        {
            DiscardSnapshot(transfer);
            return;
        }

        if (++transfer.CorruptionReports > MaxRetries)
        {
            Fail(transfer, $"it was corrupted {transfer.CorruptionReports} times");
            return;
        }

        (transfer.IsOfferAccepted, transfer.NextOffer) = (false, host.Now);
    }

    /// <summary>
    /// Returns whether the follower has rejected the complete snapshot twice, which it reports with offset zero. The first rejection may be
    /// due to corrupt bytes that the follower kept from an earlier attempt. A second one means that this node's file is corrupt.
    /// </summary>
    private static bool IsCorruptOnDisk(OutgoingTransfer transfer, SnapshotProgress corrupt) =>
        corrupt.Offset == 0 && transfer.AcknowledgedOffset > 0 && ++transfer.CorruptTransfers > 1;

    private void DiscardSnapshot(OutgoingTransfer transfer)
    {
        logger.LogError(
            "The snapshot of {Node} up to entry {Index} is corrupt on disk. Taking a new one. Check {Path} and the disk.",
            replica.Name, transfer.Snapshot.Header.Index, transfer.Snapshot.Path);
        disk.Snapshots.Discard(transfer.Snapshot);
        Fail(transfer, "it is corrupt on this node's disk");
    }

    /// <summary>Returns the follower's error text in a form that cannot forge log lines.</summary>
    private static string GetSanitizedDetail(SnapshotProgress progress) =>
        progress.Detail is { Length: > 0 } detail ? PeerMessageValidator.Sanitize(detail) : "it gave no reason";

    private void OnDelivered(OutgoingTransfer transfer)
    {
        End(transfer);
        logger.LogInformation(
            "{Member} has the snapshot up to entry {Index}.", replica.NameOf(transfer.To), transfer.Snapshot.Header.Index);
        host.Election.Tell(new SnapshotSent(transfer.To, transfer.Snapshot.Header.Metadata));
    }

    private void Fail(OutgoingTransfer transfer, string why)
    {
        End(transfer);
        logger.LogWarning("The snapshot for {Member} was not delivered: {Reason}.", replica.NameOf(transfer.To), why);
        host.Election.Tell(new SnapshotFailed(transfer.To));
    }

    private void End(OutgoingTransfer transfer)
    {
        _transfers.Remove(transfer.To);

        // A read may still be in progress on the disk thread. Until the file is closed there, no job may delete or replace it.
        disk.Run(transfer.File.Dispose, () =>
        {
            disk.Snapshots.Release(transfer.Snapshot);
            disk.CleanUp();
        });
        BeginQueued();
    }
}
