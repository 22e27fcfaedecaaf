using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.NodeState;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Receives a leader's snapshot into a temporary file, verifies it, and installs it if the Raft core accepts it.</summary>
internal sealed class SnapshotReceiver(NodeContext context, NodeSetup node, SnapshotDisk disk)
{
    /// <summary>How long to wait for a silent sender. This exceeds the sender's own timeout, so the sender has given up by then.</summary>
    private static readonly TimeSpan SenderTimeout = TimeSpan.FromSeconds(30);

    private IncomingTransfer? _incoming;

    /// <summary>The last transfer whose snapshot was installed here.</summary>
    private ulong? _installedTransfer;

    public bool IsBusy => _incoming is not null;

    public void OnOffer(MemberId from, SnapshotOffer offer)
    {
        if (_incoming is { } current && offer.Term < current.Offer.Term)
        {
            Answer(from, offer, 0, SnapshotReceipt.Refused,
                $"a leader of term {current.Offer.Term} is already sending a snapshot, but this leader has term {offer.Term}");
            return;
        }

        if (_incoming is { } known && known.Offer.Transfer == offer.Transfer && known.Offer.SizeBytes == offer.SizeBytes)
        {
            (known.From, known.Offer, known.LastHeard) = (from, offer, context.Now);
            if (known.IsOpen) Answer(known, known.Restore is null ? SnapshotReceipt.Wanted : SnapshotReceipt.Arrived);
            return;
        }

        if (_installedTransfer == offer.Transfer)
        {
            // The confirmation was sent but lost. The snapshot need not be sent again.
            Answer(from, offer, offer.SizeBytes, SnapshotReceipt.Arrived, null);
            return;
        }

        if (_incoming is { IsComplete: true })
        {
            Answer(from, offer, 0, SnapshotReceipt.Refused, "another snapshot is being installed");
            return;
        }

        if (_incoming is { } former) Abandon(former);
        var incoming = new IncomingTransfer(from, offer, disk.Snapshots.GetPartPath(offer.Transfer), context.Now);
        _incoming = incoming;
        disk.Run(() => Open(incoming), () => Flush(incoming), () => OnOpened(incoming));
    }

    /// <summary>
    /// Forgets a transfer whose sender is silent, so that a leader of a lower term is no longer refused. The file is kept until this node's
    /// next snapshot, so that the transfer can resume.
    /// </summary>
    public void Continue()
    {
        if (_incoming is not { IsOpen: true, IsComplete: false } incoming || context.Now - incoming.LastHeard <= SenderTimeout) return;
        _incoming = null;
        disk.Run(incoming.File!.Dispose);
        node.StorageLogger.LogInformation(
            "{Node} is no longer receiving the snapshot from {Member}: {Written} of {Bytes} bytes arrived.",
            node.Name, node.NameOf(incoming.From), incoming.WrittenBytes, incoming.Offer.SizeBytes);
    }

    /// <summary>
    /// Opens the temporary file on the disk thread. Bytes from an earlier transfer of the same snapshot are reused, even after a
    /// restart. This is safe because the complete file is verified at the end.
    /// </summary>
    private void Open(IncomingTransfer incoming)
    {
        disk.Snapshots.DeleteParts(except: incoming.Path);
        var file = disk.Snapshots.Files.Open(incoming.Path, create: true);
        if (file.Length > incoming.Offer.SizeBytes)
        {
            file.Dispose();
            disk.Snapshots.Files.Delete(incoming.Path);
            file = disk.Snapshots.Files.Open(incoming.Path, create: true);
        }

        // Count existing bytes as unflushed, because the process that wrote them may have crashed before flushing.
        (incoming.File, incoming.UnflushedBytes) = (file, file.Length);
        incoming.HasRoom = disk.HasRoom(incoming.Offer.SizeBytes - file.Length);
    }

    private void OnOpened(IncomingTransfer incoming)
    {
        if (_incoming != incoming) return;
        if (!incoming.HasRoom || incoming.IsDiskFull)
        {
            Refuse(incoming, SnapshotReceipt.Refused, $"{disk.DescribeDiskFull(incoming.Path)}: it has {incoming.Offer.SizeBytes} bytes");
            return;
        }

        incoming.IsOpen = true;
        incoming.NextOffset = incoming.WrittenBytes = incoming.File!.Length;
        if (incoming.WrittenBytes == incoming.Offer.SizeBytes) Check(incoming);
        else Answer(incoming, SnapshotReceipt.Wanted);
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

        incoming.LastHeard = context.Now;

        if (chunk.Crc != SnapshotChunks.ComputeCrc(chunk.Offset, chunk.Bytes.Span))
        {
            Answer(incoming, SnapshotReceipt.Damaged, $"the checksum of the bytes at {chunk.Offset} does not match");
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
            if (!disk.HasRoom(bytes.Length)) throw new DiskFullException(incoming.Path);
            incoming.File!.Append(bytes);
            incoming.UnflushedBytes += bytes.Length;
        }
        catch (DiskFullException)
        {
            incoming.IsDiskFull = true;
        }
    }

    private void Flush(IncomingTransfer incoming)
    {
        if (incoming.IsDiskFull) return;
        if (incoming.UnflushedBytes < SnapshotDisk.FlushBytes && incoming.File!.Length < incoming.Offer.SizeBytes) return;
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
            disk.Snapshots.Files.Delete(incoming.Path);
            throw;
        }
    }

    private void OnAppended(IncomingTransfer incoming, SnapshotChunk chunk)
    {
        if (_incoming != incoming) return;
        if (incoming.IsDiskFull)
        {
            Refuse(incoming, SnapshotReceipt.Refused, disk.DescribeDiskFull(incoming.Path));
            return;
        }

        incoming.WrittenBytes = chunk.Offset + chunk.Bytes.Length;
        if (incoming.WrittenBytes == incoming.Offer.SizeBytes) Check(incoming);
        else Answer(incoming, SnapshotReceipt.Wanted);
    }

    private void Check(IncomingTransfer incoming)
    {
        incoming.IsComplete = true;
        incoming.File!.Dispose();
        disk.Run(() => Read(incoming), () => OnChecked(incoming));
    }

    /// <summary>Runs on the disk thread. Checks all checksums and restores the state, before the core learns about the snapshot.</summary>
    private void Read(IncomingTransfer incoming)
    {
        var restore = node.Store.BeginRestore(node.View.State.View);
        try
        {
            using var reader = new SnapshotReader(disk.Snapshots.Files.Open(incoming.Path, create: false), incoming.Path, withHash: true);
            if (reader.Header.ClusterId != disk.Snapshots.ClusterId)
            {
                incoming.Refusal =
                    $"it belongs to cluster {reader.Header.ClusterId:x16}, but this node belongs to cluster {disk.Snapshots.ClusterId:x16}";
                return;
            }

            if (reader.Header.Metadata.Index != incoming.Offer.Index || reader.Header.Metadata.Term != incoming.Offer.EntryTerm)
                throw reader.Damaged($"it ends at entry {reader.Header.Metadata.Index}, but was offered with entry {incoming.Offer.Index}");
            SnapshotFile.ReadState(reader, restore, values: null, []);
            (incoming.Head, incoming.Restore) = (reader.Header, restore);
        }
        catch (NewerFormatException newer)
        {
            // If this were reported as damage, the leader would discard its intact snapshot.
            incoming.Refusal = newer.Message;
        }
        catch (SnapshotDamagedException damage)
        {
            incoming.Damage = damage.Message;
        }
        catch (DiskFullException)
        {
            incoming.Refusal = disk.DescribeDiskFull("the values of the snapshot");
        }

        if (incoming.Restore is null) restore.Release();
    }

    private void OnChecked(IncomingTransfer incoming)
    {
        if (incoming.Refusal is { } refusal)
        {
            Refuse(incoming, SnapshotReceipt.Refused, refusal);
        }
        else if (incoming.Damage is { } damage)
        {
            Refuse(incoming, SnapshotReceipt.Damaged, damage);
        }
        else
        {
            Answer(incoming, SnapshotReceipt.Arrived);
            context.Election.Tell(new SnapshotArrived(incoming.From, incoming.Offer.Term, incoming.Head!.Metadata)
            {
                IsNeededToApply = node.Store.Values?.Blocking is not null,
            });
        }
    }

    public void OnSnapshotDecided(SnapshotMetadata? install)
    {
        if (_incoming is not { Restore: { } restore } incoming) return;
        if (install is null || !install.Equals(incoming.Head!.Metadata))
        {
            Abandon(incoming);
            return;
        }

        // Once renamed, the snapshot takes effect even if the node crashes: recovery continues the log from the snapshot.
        disk.Run(() => disk.Snapshots.Commit(incoming.Head, incoming.Path, incoming.Offer.SizeBytes), () =>
        {
            _incoming = null;
            _installedTransfer = incoming.Offer.Transfer;
            node.StorageLogger.LogInformation(
                "{Node} is installing a snapshot from {Member} up to entry {Index}: {Bytes} bytes.",
                node.Name, node.NameOf(incoming.From), incoming.Head.Metadata.Index, incoming.Offer.SizeBytes);
            context.Storage.Tell(new InstallState(restore, incoming.Head.Metadata));
            disk.CleanUp();
        });
    }

    private void Refuse(IncomingTransfer incoming, SnapshotReceipt receipt, string why)
    {
        node.StorageLogger.LogWarning(
            "{Node} rejected the snapshot from {Member}. Nothing was changed. {Reason}", node.Name, node.NameOf(incoming.From), why);
        Answer(incoming.From, incoming.Offer, 0, receipt, why);
        Abandon(incoming);
    }

    private void Abandon(IncomingTransfer incoming)
    {
        _incoming = null;
        disk.Run(
            () =>
            {
                incoming.Restore?.Release();
                incoming.File?.Dispose();
                disk.Snapshots.Files.Delete(incoming.Path);
            });
    }

    private void Answer(IncomingTransfer incoming, SnapshotReceipt receipt, string? why = null) =>
        Answer(incoming.From, incoming.Offer, incoming.WrittenBytes, receipt, why);

    private void Answer(MemberId to, SnapshotOffer offer, long offset, SnapshotReceipt receipt, string? why) =>
        node.Peers.Send(to, new SnapshotProgress(offer.Transfer, offset, receipt, why));
}
