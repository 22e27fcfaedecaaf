using System.Collections.Immutable;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// The server side of index repair: sends pages of the MVCC versions in a key range to a member whose <see cref="IndexRepairer"/> has
/// requested them. Each member has at most one request in progress. An empty page that is not the last one rejects the request.
/// </summary>
internal sealed class IndexRepairServer(
    ReplicaView replica, LimitOptions limits, IPeers peers, MaintenanceDiskQueue disk, ValueStore values)
{
    /// <summary>
    /// The size limit of a reply. It is no larger than the window of a snapshot transfer, because heartbeats queue behind a reply.
    /// </summary>
    private const int MaxReplyBytes = 256 << 10;

    /// <summary>The maximum overhead of a version in a reply, in addition to its key and value.</summary>
    private const int VersionBytes = 64;

    /// <summary>The keys of Akka.Persistence journals, which have their own compaction revision.</summary>
    private static readonly KeyRange s_journals = new(CompactionWatermark.JournalRoot.ToArray(), CompactionWatermark.JournalEnd.ToArray());

    private readonly HashSet<MemberId> _serving = [];

    public void OnRequest(MemberId from, IndexRangeRequest request)
    {
        if (!_serving.Add(from)) return;
        var rejection = new IndexRangeReply(request.Number, [], IsLast: false);
        IndexRangeReply? reply = null;
        disk.Run(() => reply = TryRead(request, replica.State.View), () =>
        {
            _serving.Remove(from);
            peers.Send(from, reply ?? rejection);
        });
    }

    /// <summary>
    /// Reads one page. Returns null if this member cannot supply the versions: it has compacted them (before or during the read), it is
    /// behind the requested revision, or it is itself waiting for a snapshot to replace its state.
    /// </summary>
    private IndexRangeReply? TryRead(IndexRangeRequest request, KeyValueView view)
    {
        var keys = new KeyRange(request.From.ToArray(), request.To.IsEmpty ? null : request.To.ToArray());

        // The watermark holds the compaction revisions: All applies to every key, and Highest includes the separate one of the journal
        // keys.
        var isCompacted = view.Watermark.All > request.MaxCompacted
            || (view.Watermark.Highest > request.MaxJournalsCompacted && keys.Overlaps(s_journals));
        if (isCompacted || view.Revision < request.Revision || values.RepairQueue.Lost.WantedSnapshotIndex > 0) return null;
        var page = ImmutableArray.CreateBuilder<RangeVersion>();
        var isLast = false;
        try
        {
            isLast = Read(request, view, keys, page);
        }
        catch (ValueUnavailableException)
        {
            // This member's data is corrupt too. Send what was read, because another member may have the rest of the range.
            RemoveLastRevision(page);
        }

        return view.MayLackVersions ? null : new(request.Number, page.ToImmutable(), isLast);
    }

    /// <summary>
    /// Removes the page's trailing versions that share one key and revision. A transaction can write a key several times, and the read may
    /// have failed in the middle of those versions.
    /// </summary>
    private static void RemoveLastRevision(ImmutableArray<RangeVersion>.Builder page)
    {
        if (page.Count == 0) return;
        var last = page[^1];
        while (page.Count > 0 && page[^1].Revision == last.Revision && page[^1].Key.Span.SequenceEqual(last.Key.Span)) page.Count--;
    }

    /// <summary>
    /// Fills a page. It never splits the versions that one key has in one revision, because the next request resumes at a key and revision.
    /// </summary>
    /// <returns>Whether the page ends the range.</returns>
    private bool Read(IndexRangeRequest request, KeyValueView view, KeyRange keys, ImmutableArray<RangeVersion>.Builder page)
    {
        var readable = new ReadableVersions(view.Watermark, request.Revision);
        var remainingBytes = Math.Min(MaxReplyBytes, limits.FrameSizeBytes / 4);
        foreach (var next in view.Keys.Versions(keys.From, request.FromRevision).TakeWhile(next => !keys.EndsBefore(next.Key)))
        {
            if (!readable.Accept(next)) continue;
            remainingBytes -= VersionBytes + next.Key.Length + next.ValueLength;
            var canEnd = page.Count > 0 && (readable.IsNewKey || page[^1].Revision != next.ModRevision);
            if (remainingBytes < 0 && canEnd) return false;
            page.Add(new(next.Key, next.ModRevision, next.CreateRevision, next.Version, next.Lease, next.Read(fillsCache: false)));
        }

        return true;
    }
}
