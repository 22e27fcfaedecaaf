using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>
/// The follower's side of Raft's InstallSnapshot (§7). It runs in the <see cref="MaintenanceActor"/>, and <see cref="SnapshotSender"/> is
/// its counterpart.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>If asked, it reports which snapshot it already has, so that the leader can send only the later changes.</item>
/// <item>It replies to the leader's offer with the offset to start at, so an interrupted transfer resumes.</item>
/// <item>It appends each chunk to temporary files, and acknowledges it.</item>
/// <item><see cref="ReceivedSnapshot"/> verifies the complete snapshot and converts it to local files.</item>
/// <item>If the Raft core accepts the snapshot, it is committed, and the <see cref="StorageActor"/> installs it.</item>
/// </list>
/// </remarks>
internal sealed class SnapshotReceiver(
    ActorHost host, ReplicaView replica, StorageOptions storageOptions, CommandSet commandSet,
    Func<KeyValueView?, KeyValueRestore> beginRestore, SnapshotFiles? snapshotFiles, DiskSpaceAccount? diskSpace,
    IPeers peers, Action? restart, ILogger logger, MaintenanceDiskQueue disk, TransferSpaceReclaimer space, CatchUpMonitor catchUp)
{
    // A transfer is stored as several part files. Each part can be deleted once its values are copied to value files, so the conversion
    // needs only one part's worth of extra disk space.
    private const long MinPartBytes = 1 << 10;
    private const long MaxPartBytes = 16 << 20;
    private const int MaxParts = 4096;

    /// <summary>How long to wait for a silent sender. This exceeds the sender's own timeout, so the sender has given up by then.</summary>
    private static readonly TimeSpan SenderTimeout = TimeSpan.FromSeconds(30);

    private IncomingTransfer? _incoming;

    /// <summary>The last transfer whose snapshot was installed here.</summary>
    private ulong? _installedTransfer;

    // Whether this node has offered its own snapshot as the base of an incremental transfer. Such a transfer reuses this node's files, so
    // they must not be deleted to free space. If it does not fit, the second flag makes the next transfer a full one.
    private bool _hasReportedBase;
    private bool _lackedSpaceForIncremental;

    public bool IsBusy => _incoming is not null || catchUp.HasProblem;

    public bool IsReceiving => _incoming is not null;

    /// <summary>Whether files were deleted to free space for the current transfer. Repairing them would use up that space again.</summary>
    public bool HasDiscarded => _incoming is { IsOpen: true, HasDiscarded: true };

    public void OnBaseWanted(MemberId from)
    {
        var found = _lackedSpaceForIncremental ? null : ReceivedSnapshot.FindBase(replica, snapshotFiles);
        _hasReportedBase = found is not null;
        peers.Send(from, new SnapshotBase(found?.Snapshot.Header.Index ?? 0, found?.Keys.Header.Revision ?? 0));
    }

    public void OnOffer(MemberId from, SnapshotOffer offer)
    {
        if (_incoming is { } current && offer.Term < current.Offer.Term)
        {
            Reply(from, offer, 0, SnapshotReceipt.Refused,
                $"a leader of term {current.Offer.Term} is already sending a snapshot, but this leader has term {offer.Term}");
            return;
        }

        if (_incoming is { } known && known.Offer.Transfer == offer.Transfer && known.Offer.SizeBytes == offer.SizeBytes)
        {
            (known.From, known.Offer, known.LastHeard) = (from, offer, host.Now);
            if (known.IsOpen) Reply(known, known.Received is null ? SnapshotReceipt.Wanted : SnapshotReceipt.Arrived);
            return;
        }

        if (_installedTransfer == offer.Transfer && !replica.IsStateUnusable)
        {
            // The confirmation was sent but lost. The snapshot need not be sent again.
            Reply(from, offer, offer.SizeBytes, SnapshotReceipt.Arrived, null);
            return;
        }

        if (_incoming is { IsComplete: true })
        {
            Reply(from, offer, 0, SnapshotReceipt.Refused, "another snapshot is being installed");
            return;
        }

        if (_incoming is { } former) Abandon(former);
        var incoming = new IncomingTransfer(from, offer, disk.Snapshots.GetPartPath(offer.Transfer), host.Now);
        catchUp.Continue(isReceiving: false);
        (_incoming, incoming.MayDiscard) = (incoming, !_hasReportedBase && space.MayDiscard(from, offer));
        disk.Run(() => Open(incoming), () => Flush(incoming), () => OnOpened(incoming));
    }

    /// <summary>
    /// Drops a transfer whose sender is silent, so that a leader of a lower term is no longer rejected. The file is kept until this node's
    /// next snapshot, so that the transfer can resume.
    /// </summary>
    public void Continue()
    {
        catchUp.Continue(isReceiving: _incoming is not null);
        if (_incoming is not { IsOpen: true, IsComplete: false } incoming || host.Now - incoming.LastHeard <= SenderTimeout) return;
        if (peers.IsReceivingSlowly)
        {
            incoming.LastHeard = host.Now;
            return;
        }

        _incoming = null;
        disk.Run(incoming.File!.Dispose);
        logger.LogInformation(
            "{Node} is no longer receiving the snapshot from {Member}: {Written} of {Bytes} bytes arrived.",
            replica.Name, replica.NameOf(incoming.From), incoming.WrittenBytes, incoming.Offer.SizeBytes);
    }

    /// <summary>Deletes the parts of a transfer that has not resumed. They then no longer count toward the disk's capacity.</summary>
    public void DeleteLeftovers()
    {
        if (_incoming is not null) return;
        disk.Run(() =>
        {
            disk.Snapshots.DeleteParts(except: null);
            diskSpace?.TransferBytes = 0;
        });
    }

    /// <summary>
    /// Opens the temporary files on the disk thread. Bytes from an earlier transfer of the same snapshot are reused, even after a
    /// restart. This is safe because the complete file is verified at the end.
    /// </summary>
    private void Open(IncomingTransfer incoming)
    {
        var (offer, reserveBytes) = (incoming.Offer, storageOptions.ReserveBytes);
        var partBytes = Math.Max(Math.Min(reserveBytes / 4, MaxPartBytes), MinPartBytes + (offer.SizeBytes / MaxParts));
        var file = new TransferFile(disk.Snapshots, offer.Transfer, partBytes);
        if (file.Length > offer.SizeBytes)
        {
            file.Delete();
            file = new(disk.Snapshots, offer.Transfer, partBytes);
        }

        // Count existing bytes as unflushed, because the process that wrote them may have crashed before flushing.
        (incoming.File, incoming.UnflushedBytes) = (file, file.Length);
        diskSpace?.TransferBytes = file.Length;
        incoming.HasFreeSpace = space.TryEnsureFreeSpace(
            incoming, long.CreateSaturating((Int128)offer.SizeBytes - file.Length + reserveBytes));
    }

    private void OnOpened(IncomingTransfer incoming)
    {
        if (_incoming != incoming) return;
        if (!incoming.HasFreeSpace || incoming.IsDiskFull)
        {
            incoming.IsDiskFull = true;
            Reject(incoming, SnapshotReceipt.Refused, $"{disk.DescribeDiskFull(incoming.Path)}: it has {incoming.Offer.SizeBytes} bytes");
            return;
        }

        incoming.IsOpen = true;
        incoming.NextOffset = incoming.WrittenBytes = incoming.File!.Length;
        RequestMoreOrVerify(incoming);
    }

    public void OnChunk(MemberId from, SnapshotChunk chunk)
    {
        if (_incoming is not { IsOpen: true, IsComplete: false } incoming
            || incoming.Offer.Transfer != chunk.Transfer || incoming.From != from
            || chunk.Offset != incoming.NextOffset || chunk.Bytes.IsEmpty || chunk.Bytes.Length > incoming.Offer.SizeBytes - chunk.Offset)
        {
            // An earlier chunk was lost, or this one is a duplicate. The next offer resynchronizes the transfer.
            return;
        }

        incoming.LastHeard = host.Now;

        if (chunk.Crc != SnapshotChunks.ComputeCrc(chunk.Offset, chunk.Bytes.Span))
        {
            Reply(incoming, SnapshotReceipt.Damaged, $"the checksum of the bytes at {chunk.Offset} does not match");
            return;
        }

        incoming.NextOffset += chunk.Bytes.Length;
        disk.Run(() => Append(incoming, chunk.Bytes.Span), () => Flush(incoming), () => OnAppended(incoming, chunk));
    }

    private void Append(IncomingTransfer incoming, ReadOnlySpan<byte> bytes)
    {
        if (incoming.IsDiskFull) return;
        try
        {
            if (!space.TryEnsureFreeSpace(incoming, bytes.Length + storageOptions.ReserveBytes))
                throw new DiskFullException(incoming.Path);
            incoming.File!.Append(bytes);
            incoming.UnflushedBytes += bytes.Length;
            diskSpace?.TransferBytes = incoming.File.Length;
        }
        catch (DiskFullException)
        {
            incoming.IsDiskFull = true;
        }
    }

    private static void Flush(IncomingTransfer incoming)
    {
        if (incoming.IsDiskFull) return;
        if (incoming.UnflushedBytes < MaintenanceDiskQueue.FlushBytes && incoming.File!.Length < incoming.Offer.SizeBytes) return;
        try
        {
            incoming.File!.Flush();
            incoming.UnflushedBytes = 0;
        }
        catch (DiskFullException)
        {
            incoming.IsDiskFull = true;
        }
        catch (IOException)
        {
            // Never reuse a file after a failed flush. After a restart, the unwritten bytes could still be read from the page
            // cache, and a second flush could report success.
            incoming.File!.Delete();
            throw;
        }
    }

    private void OnAppended(IncomingTransfer incoming, SnapshotChunk chunk)
    {
        if (_incoming != incoming) return;
        if (incoming.IsDiskFull)
        {
            Reject(incoming, SnapshotReceipt.Refused, disk.DescribeDiskFull(incoming.Path));
            return;
        }

        incoming.WrittenBytes = chunk.Offset + chunk.Bytes.Length;
        RequestMoreOrVerify(incoming);
    }

    private void RequestMoreOrVerify(IncomingTransfer incoming)
    {
        if (incoming.WrittenBytes != incoming.Offer.SizeBytes)
        {
            Reply(incoming, SnapshotReceipt.Wanted);
            return;
        }

        incoming.IsComplete = true;
        disk.Run(() => Verify(incoming), () => OnVerified(incoming));
    }

    /// <summary>Runs on the disk thread. Checks all checksums and restores the state, before the core learns about the snapshot.</summary>
    private void Verify(IncomingTransfer incoming)
    {
        var received = new ReceivedSnapshot(
            replica, storageOptions, commandSet, beginRestore, snapshotFiles, restart, disk, space, incoming);

        // The parts are about to be converted into files that the disk budget already counts.
        diskSpace?.TransferBytes = 0;
        try
        {
            if ((incoming.RejectionReason = received.Prepare()) is null) incoming.Received = received;
        }
        catch (NewerFormatException newer)
        {
            // If this were reported as corruption, the leader would discard its intact snapshot.
            incoming.RejectionReason = newer.Message;
        }
        catch (ValueUnavailableException localCorruption)
        {
            incoming.RejectionReason = localCorruption.Message;
        }
        catch (SnapshotDamagedException corruption)
        {
            incoming.Corruption = corruption.Message;
        }
        catch (DiskFullException)
        {
            (incoming.RejectionReason, incoming.IsDiskFull) = (disk.DescribeDiskFull("the values of the snapshot"), true);
        }

        if (incoming.Received is null) received.Abandon();
    }

    private void OnVerified(IncomingTransfer incoming)
    {
        if (incoming.RejectionReason is { } rejection)
        {
            Reject(incoming, SnapshotReceipt.Refused, rejection);
        }
        else if (incoming.Corruption is { } corruption)
        {
            Reject(incoming, SnapshotReceipt.Damaged, corruption);
        }
        else
        {
            Reply(incoming, SnapshotReceipt.Arrived);

            // The core normally ignores a snapshot that its log already covers. The two flags tell it that this node needs the snapshot
            // anyway, because its state machine cannot continue or its state is unusable.
            host.Election.Tell(new SnapshotArrived(incoming.From, incoming.Offer.Term, incoming.Received!.Header.Metadata)
            {
                IsNeededToApply = replica.Values?.Blocking is not null
                    || replica.Values?.RepairQueue.Lost.WantedSnapshotIndex > 0,
                IsStateDamaged = replica.IsStateUnusable,
            });
        }
    }

    public void OnSnapshotDecided(SnapshotMetadata? install)
    {
        if (_incoming is not { Received: { } received } incoming) return;
        if (install is null || !install.Equals(received.Header.Metadata)) Abandon(incoming);
        else disk.Run(received.Commit, () => Install(incoming, received));
    }

    private void Install(IncomingTransfer incoming, ReceivedSnapshot received)
    {
        logger.LogInformation(
            "{Node} is installing a snapshot from {Member} up to entry {Index}: {Bytes} bytes.",
            replica.Name, replica.NameOf(incoming.From), received.Header.Index, incoming.Offer.SizeBytes);
        if (!received.IsLoaded)
        {
            logger.LogInformation(
                "{Node} is restarting to load the snapshot, because its memory cannot hold both the old and the new state.", replica.Name);
            restart!();
            return;
        }

        (_incoming, _installedTransfer) = (null, incoming.Offer.Transfer);
        _hasReportedBase = _lackedSpaceForIncremental = false;
        catchUp.OnInstalled();
        host.Storage.Tell(new InstallState(received, received.Header.Metadata));

        // Request a new local snapshot, in the self-contained format that can serve as a backup.
        if (received.HasUnusedFormat) host.Storage.Tell(new ValuesMoved());
        disk.CleanUp();
    }

    private void Reject(IncomingTransfer incoming, SnapshotReceipt receipt, string why)
    {
        logger.LogWarning(
            "{Node} rejected the snapshot from {Member}. {Reason}", replica.Name, replica.NameOf(incoming.From), why);
        if (incoming.IsDiskFull && _hasReportedBase) (_hasReportedBase, _lackedSpaceForIncremental) = (false, true);
        if (receipt == SnapshotReceipt.Refused) catchUp.OnRejected(incoming.Offer.Index, why, incoming.IsDiskFull);
        Reply(incoming.From, incoming.Offer, 0, receipt, why);
        Abandon(incoming);
    }

    private void Abandon(IncomingTransfer incoming)
    {
        _incoming = null;
        disk.Run(
            () =>
            {
                incoming.Received?.Abandon();
                incoming.File?.Delete();
                diskSpace?.TransferBytes = 0;
            });
    }

    private void Reply(IncomingTransfer incoming, SnapshotReceipt receipt, string? why = null) =>
        Reply(incoming.From, incoming.Offer, incoming.WrittenBytes, receipt, why);

    private void Reply(MemberId to, SnapshotOffer offer, long offset, SnapshotReceipt receipt, string? why) =>
        peers.Send(to, new SnapshotProgress(offer.Transfer, offset, receipt, why));
}
